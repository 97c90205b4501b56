import { hash } from 'node:crypto'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { beforeEach, expect, test } from 'vitest'
import { newNonce, writeBackup } from './backup-file.ts'
import { type BackupSource, localDirectory, writeFullBackup } from './full-backup.ts'
import { Repository } from './repository.ts'

let root: string
let repository: Repository
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'full-backup-'))
  repository = await Repository.create(await localDirectory(root), 'a long enough passphrase')
  return () => rmSync(root, { recursive: true })
})

const digest = (content: string) => hash('sha256', content)
const stored = () => globSync(`${root}/data/*/*`)

/** Each pass sees the next list of files. The cluster cannot provide the file "gone". */
function backUp(states: string[][], series = 'lab') {
  let contents: string[] = []
  const source: BackupSource = {
    async make({ kdf }) {
      contents = states.shift() ?? contents
      const lines = contents.map((label) =>
        Buffer.from(`${JSON.stringify({ item: { label, files: [digest(label)] } })}\n`),
      )
      const header = {
        cluster: { id: 'c', name: 'lab' },
        index: 1,
        taken_at: '',
        agent: '1',
        kdf,
        nonce: newNonce(),
      }
      return writeBackup({ format: 1, ...header }, repository.key, Readable.from(lines))
    },
    file: async ({ sha256 }) =>
      Readable.from(
        contents.filter((one) => one !== 'gone' && digest(one) === sha256).map((one) => Buffer.from(one)),
      ),
  }
  return writeFullBackup(repository, source, { series, retain: 2, onProgress: () => undefined })
}

test('backs up only new files, and prunes files that no retained backup uses', async () => {
  await backUp([['other']], 'other')
  await backUp([['old', 'same', '']])
  expect(await backUp([['same', 'new', '']])).toMatchObject({ bytes: 7, new_bytes: 3 })
  expect(stored()).toHaveLength(5)
  await backUp([['new']])
  expect(await repository.backups()).toHaveLength(3)
  expect(stored()).toHaveLength(4)
  for (const one of ['other', 'same', 'new', '']) expect(await text(repository.read(digest(one)))).toBe(one)
})

test('restarts a backup if a file disappears, and always retains the last complete backup', async () => {
  const { name } = await backUp([['gone'], ['good']])
  for (const one of ['a', 'b', 'c'])
    await expect(backUp([['gone', one]])).rejects.toThrow('without 1 item (gone)')
  expect(await repository.backups()).toEqual([expect.anything(), expect.anything(), name])
  for (const one of ['good', 'c']) expect(await text(repository.read(digest(one)))).toBe(one)
})

test('prunes no data while another backup runs, or if an index is corrupt', async () => {
  const running = await repository.begin('other', Readable.from([]))
  await repository.put(digest('theirs'), Readable.from([Buffer.from('theirs')]))
  await backUp([['ours']])
  writeFileSync(join(root, 'backups', `${running}.complete`), '')
  await expect(backUp([['ours']])).rejects.toThrow()
  expect(stored()).toHaveLength(2)
})

test('does not delete current backups because other backups have dates in the future', async () => {
  const first = await backUp([['first']])
  for (const year of [2998, 2999])
    for (const suffix of ['backup', 'complete'])
      writeFileSync(join(root, 'backups', `${year}0101T000000000Z-lab.${suffix}`), gzipSync(''))
  const second = await backUp([['second']])
  expect(await repository.backups()).toEqual(expect.arrayContaining([first.name, second.name]))
  expect(stored()).toHaveLength(2)
})

test('leaves no partial backup when the destination is not writable', async () => {
  writeFileSync(join(root, 'data'), '')
  await expect(backUp([['file']])).rejects.toThrow('data/')
  expect(globSync(`${root}/backups/*`)).toEqual([])
})

test('attack: backup storage users cannot read, identify or silently change a file', async () => {
  await backUp([['confidential']])
  const [file = ''] = stored()
  const all = [file, ...globSync(`${root}/backups/*`)].map((one) => one + readFileSync(one, 'latin1'))
  expect(all.join()).not.toMatch(new RegExp(`confidential|${digest('confidential')}`))
  await expect(Repository.create(await localDirectory(root), 'another long passphrase')).rejects.toThrow(
    'Wrong passphrase',
  )
  writeFileSync(
    file,
    readFileSync(file).map((byte, at) => byte ^ Number(at === 20)),
  )
  await expect(text(repository.read(digest('confidential')))).rejects.toThrow('corrupt')
})
