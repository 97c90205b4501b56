import { mkdtempDisposable } from 'node:fs/promises'
import os from 'node:os'
import { Readable } from 'node:stream'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { BackupJobInput } from '../../../contract/cluster/backup.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { localDirectory } from '../../recovery/full-backup.ts'
import { system } from '../../state/commands.ts'
import { admin, World } from '../testing/world.ts'

let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(1)
  const directory = await mkdtempDisposable(`${os.tmpdir()}/backups-`)
  onTestFinished(() => directory.remove())
  const deps = world.deps()
  vi.spyOn(deps.outputStorage, 'client').mockResolvedValue((await localDirectory(directory.path)).remote)
  services = createServices(deps)
  await services.resources('storage').put(admin, 'lake', { type: 's3', url: 'https://lake.invalid' })
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const start = (url: string, cron?: string) =>
  services.backups.start(admin, BackupJobInput.parse({ url, cron, passphrase: 'a long enough passphrase' }))
const cluster = () => services.cluster.get(admin, { consistency: 'strong' })
function end(id: string, error?: string) {
  const { next_run: due, cron } = world.log.state.backups.get(id)!
  const result = error ? { error } : { name: 'b', bytes: 1, new_bytes: 1 }
  world.log.propose(
    { type: 'backup.end', id, due: due!, next_run: cron && '2999-01-01T00:00:00.000Z', result },
    system,
  )
}

test('keeps one schedule for each destination, and starts one on request', async () => {
  await start('s3://bucket/a', '0 2 * * *')
  await start('s3://bucket/b', '0 2 * * 0')
  await start('s3://bucket/b/', '0 3 * * 0')
  const { jobs } = await services.backups.get(admin, 'strong')
  expect(jobs.map(({ id, cron }) => `${id}: ${cron}`).sort()).toEqual([
    'scheduled-2: 0 3 * * 0',
    'scheduled: 0 2 * * *',
  ])
  end('scheduled-2', 'No space')
  expect((await cluster()).warnings.join()).toContain('No space')
  expect((await services.backups.run(admin, 'scheduled-2')).next_run).not.toContain('2999')
  await expect(services.backups.run(admin, 'manual')).rejects.toMatchObject({ code: 'not_found' })
})

test('warns of a failed manual backup, and remembers the last backup of a removed job', async () => {
  await start('s3://bucket/a')
  end('manual')
  const { last_backup } = (await cluster()).summary!
  expect(last_backup).not.toBeNull()
  await start('s3://bucket/b')
  end('manual', 'No space')
  expect((await cluster()).warnings.join()).toContain('A manual backup failed')
  await services.backups.cancel(admin, 'manual')
  expect((await cluster()).warnings.join()).not.toContain('backup')
  expect((await cluster()).summary).toMatchObject({ last_backup })
})

test('records a downloaded backup only if it is complete', async () => {
  const download = () => services.backups.recorded(Readable.from([Buffer.from('a'), Buffer.from('b')]))
  const interrupted = download()
  await interrupted.next()
  await interrupted.return(undefined)
  expect((await cluster()).summary?.last_download).toBeNull()
  await Array.fromAsync(download())
  expect((await cluster()).summary).toMatchObject({
    last_backup: null,
    last_download: expect.any(String) as string,
  })
})
