import { randomBytes } from 'node:crypto'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { State } from '../state/state.ts'
import { openRemote } from '../external-storage/open.ts'
import { OutputStorage } from './output-storage.ts'
import { gather, Rig, until } from './testing/rig.ts'
import { TreeContent } from './trees/content.ts'
import { readManifest } from './trees/manifest.ts'
import { TreeWriter } from './trees/writer.ts'

let rig: Rig
beforeEach(async () => void (rig = await Rig.start('a', 'b', 'c')))
afterEach(() => rig.stop())

type Change = (file: Buffer) => Buffer
const flip =
  (at: number): Change =>
  (file) =>
    file.fill(file.readUInt8(at) ^ 1, at, at + 1)
const damage = async (file: string, change: Change) => writeFile(file, change(await readFile(file)))
const content = randomBytes(1_500_000)
const blobFile = (node: string, sha256: string) =>
  path.join(rig.agent(node).data, 'blobs', sha256.slice(0, 2), sha256)

async function storeOn(...nodes: string[]): Promise<string> {
  const stored = await Promise.all(nodes.map((node) => rig.agent(node).blobs.put(Readable.from([content]))))
  return stored[0]?.sha256 ?? ''
}

async function expectRange(node: string, sha256: string, start: number, end = Infinity) {
  const { bytes, body } = await rig.agent(node).blobs.open(sha256, ['a', 'b'], { start, end })
  expect([bytes, (await buffer(body)).equals(content.subarray(start, end + 1))]).toEqual([
    content.length,
    true,
  ])
}

describe.each<[string, Change]>([
  ['a flipped bit', flip(700_000)],
  ['a zeroed first page', (file) => file.fill(0, 0, 4096)],
  ['a missing end', (file) => file.subarray(0, 524_288)],
  ['no content', () => Buffer.alloc(0)],
])('a replica with %s', (_, change) => {
  it.each([
    ['a', 1, 'with'],
    ['a', 0, 'without'],
    ['c', 0, 'with'],
    ['c', 1, 'without'],
  ])(
    'returns correct data and repairs a corrupt file (node %s, from byte %d, %s block checksums)',
    async (node, start, sums) => {
      const sha256 = await storeOn('a', 'b')
      if (sums === 'without')
        await rm(path.join(rig.agent('a').data, 'blobs/sums', `${sha256}.sums`), { force: true })
      await damage(blobFile('a', sha256), change)
      await expectRange(node, sha256, start)
      await until(async () => content.equals(await readFile(blobFile('a', sha256))))
    },
  )

  it.each(['writer', 'other'])(
    'bypasses and repairs a damaged log replica when the %s node reads it',
    async (reader) => {
      const key = { task: 't', attempt: 1, kind: 'log' } as const
      const records = Array.from({ length: 900 }, (_, at) => ({ line: String(at).padEnd(1000, 'x') }))
      await rig.agent('a').streams.append(key, records, 2)
      const { holders: nodes } = await rig.agent('a').streams.seal(key)
      const file = path.join(rig.agent('a').data, 'streams/t/1.log.jsonl')
      const intact = await readFile(file)
      await rig.crash('a')
      await damage(file, change)
      await rig.restart('a')
      const { streams } = rig.agent(reader === 'writer' ? 'a' : nodes.includes('b') ? 'c' : 'b')
      const read = () => gather(streams.read(key, { from: 0, follow: false, nodes }))
      expect((await read()).map(({ value }) => value)).toEqual(records)
      await until(async () => intact.equals(await readFile(file)))
      for (const node of nodes) await damage(path.join(rig.agent(node).data, 'streams/t/1.log.jsonl'), change)
      await expect(read()).rejects.toMatchObject({ code: 'data_damaged' })
    },
  )
})

it('reads a file correctly from two replicas that are corrupt in different places', async () => {
  const sha256 = await storeOn('a', 'b')
  await damage(blobFile('a', sha256), flip(300_000))
  await damage(blobFile('b', sha256), flip(1_200_000))
  await expectRange('a', sha256, 0)
  for (const node of ['a', 'b'])
    await until(async () => content.equals(await readFile(blobFile(node, sha256))))
})

it.each(['a', 'c'])(
  'returns only the intact byte ranges of a corrupt file (reading on node %s)',
  async (node) => {
    const sha256 = await storeOn('a')
    await damage(blobFile('a', sha256), flip(700_000))
    await expectRange(node, sha256, 5, 300_000)
    await expectRange(node, sha256, 1_000_000)
    await expect(expectRange(node, sha256, 1)).rejects.toMatchObject({ code: 'data_damaged' })
  },
)

it('reads an intact blob whose block checksums are damaged', async () => {
  const sha256 = await storeOn('a')
  await damage(path.join(rig.agent('a').data, 'blobs/sums', `${sha256}.sums`), flip(12))
  await expectRange('a', sha256, 1)
})

it.each(['a', 'c'])(
  'reads an intact file that is packed into the same blob as a corrupt one (node %s)',
  async (node) => {
    const { blobs, data } = rig.agent('a')
    const writer = await TreeWriter.open(blobs, data)
    for (const name of ['first', 'other'])
      await writer.add({ path: name, type: 'file', mode: 0o644, mtime_us: 0, bytes: 5 }, Buffer.from(name))
    const entries = await gather(readManifest(blobs, { sha256: await writer.finish(), holders: [] }))
    await writer.close()
    await damage(blobFile('a', entries[0]?.parts?.[0]?.[0] ?? ''), flip(2))
    const files = new TreeContent(rig.agent(node).blobs, ['a'])
    expect(
      await Promise.allSettled(entries.map((entry) => text(files.read(entry, { start: 1, end: 4 })))),
    ).toMatchObject([{ reason: { code: 'data_damaged' } }, { value: 'ther' }])
  },
)

it('detects corrupt or wrong data when reading a byte range from external storage', async () => {
  const sha256 = await storeOn('a')
  const url = path.join(rig.agent('a').data, 'storage')
  await mkdir(url)
  const remote = await openRemote({ id: 'nfs', type: 'nfs', url, credentials: {} })
  const row = { output_targets: [{ key: 'out' }] }
  const storage = new OutputStorage(
    { state: () => ({ cluster: { get: () => row } }) as unknown as State },
    async () => '',
  )
  vi.spyOn(storage, 'client').mockResolvedValue(remote)
  const read = async (start: number) =>
    buffer((await storage.open('storage:0/t', sha256, { start, end: start + 9 })).body)
  await storage.put('storage:0/t', sha256, Readable.from([content]))
  await damage(path.join(url, 'out/t', sha256), flip(700_000))
  expect(await read(300_000)).toEqual(content.subarray(300_000, 300_010))
  await expect(read(700_000)).rejects.toMatchObject({ code: 'data_damaged' })
  const readAll = remote.read.bind(remote)
  vi.spyOn(remote, 'read').mockImplementation((key) => readAll(key))
  await expect(read(300_000)).rejects.toMatchObject({ code: 'data_damaged' })
})
