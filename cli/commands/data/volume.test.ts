import { mkdtempDisposable, readdir } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { serve } from '../../../agent/http/testing/served.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { runCli } from '../../testing/run-cli.ts'

it('`volume download` fails for a directory if the last sync left out files', async () => {
  const served = await serve()
  onTestFinished(() => served.close())
  await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'volume-cli-'))
  const { world } = served
  const env = {
    SUBMARINE_ADDRESS: served.origin,
    SUBMARINE_TOKEN: world.logIn(),
    SUBMARINE_CONFIG: path.join(directory.path, 'config.json'),
  }
  const volume = (...args: string[]) => runCli(['volume', ...args], { env, cwd: directory.path })
  await volume('set', 'work')
  const { state } = world.log
  const row = state.resources.get('volume:admin/work')!
  const warning = message('volume.unsaved', { count: 1, files: ['data.mdb (sparse file of 1 TiB)'] })
  const tree = { ...world.keep({ notes: 'text' }), as_of: row.created_at }
  const synced = { ...row, status: Object.assign({}, row.status, { tree, warning }) }
  world.log.state = { ...state, resources: state.resources.set('volume:admin/work', synced) }
  const { code, stderr } = await volume('download', 'work')
  expect(stderr).toMatch(/may be incomplete.*data\.mdb/)
  expect(code).toBe(1)
  expect((await volume('download', 'work', 'output/notes')).code).toBe(0)
  expect(await readdir(directory.path)).toEqual(['notes', 'work.tar'])
})
