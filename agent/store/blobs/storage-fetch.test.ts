import { hash, randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { storageHolder } from '../../state/storage/output-storage.ts'
import type { OutputStorage } from '../output-storage.ts'
import { streamOf } from '../peer-io.ts'
import { Rig } from '../testing/rig.ts'
import { BlockSums } from './block-sums.ts'
import { ReplicatedBlobs } from './replicated-blobs.ts'

const content = randomBytes(3_000_000)
const sha256 = hash('sha256', content)

/** Fetches `content` from a storage that has `stored` in its place, and returns the node's copy. */
async function fetchFromStorage(stored: Buffer): Promise<Buffer> {
  const rig = await Rig.start('a')
  onTestFinished(() => rig.stop())
  const sums = await BlockSums.compute(sha256, Readable.from([content]))
  const read = (start: number, end: number) => Readable.from([stored.subarray(start, end)])
  const open: OutputStorage['open'] = async (_holder, _sha256, range = { start: 0, end: Infinity }) => ({
    bytes: sums.bytes,
    body: streamOf(() => sums.verified(read, range.start, range.end + 1)),
  })
  const { local } = rig.agent('a').blobs
  const group = { peers: await rig.network.join('b'), self: 'b', nodes: () => ['b'] }
  const blobs = new ReplicatedBlobs({ ...group, local, outputStorage: { open }, patienceMs: 0 })
  await blobs.fetch(sha256, [storageHolder(0, 'task')]).finally(() => blobs.close())
  return readFile(local.pathOf(sha256))
}

test('fetches a large output that was moved to a storage', async () => {
  expect(hash('sha256', await fetchFromStorage(content))).toBe(sha256)
})

test('reports a large output that is corrupt on its storage as corrupt', async () => {
  const corrupt = Buffer.from(content).fill(0, 2_000_000, 2_000_100)
  await expect(fetchFromStorage(corrupt)).rejects.toMatchObject({ code: 'data_damaged' })
})
