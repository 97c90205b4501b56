import { Readable } from 'node:stream'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Usage } from '../../contract/index.ts'
import { placesFor } from './peer-io.ts'
import { Rig } from './testing/rig.ts'
import { replicateTree } from './trees/replicate.ts'

let rig: Rig
beforeEach(async () => void (rig = await Rig.start('a', 'b', 'c')))
afterEach(() => rig.stop())

function report(free: Record<string, number>): void {
  for (const [node, disk_free] of Object.entries(free))
    rig.agent('a').peers.judged.set(node, { liveness: 'ready', silent_ms: 0, usage: { disk_free } as Usage })
}
const placeOf = (key: string) =>
  placesFor({ self: 'a', peers: rig.agent('a').peers, nodes: () => ['a', 'b', 'c'] }, key)[0]
const keys = Array.from({ length: 2000 }, (_, n) => `exp-${n}`)
const shareOf = (node: string) => keys.filter((key) => placeOf(key) === node).length / keys.length
const put = (text: string) => rig.agent('a').blobs.put(Readable.from([Buffer.from(text)]))

test('spreads second replicas 1:4 over nodes whose free space is 1:4', () => {
  report({ b: 1e12, c: 4e12 })
  expect(Math.abs(shareOf('b') - 0.2)).toBeLessThan(0.03)
})

test('gives a node that has not reported its free space an average share of the replicas', () => {
  report({ c: 4e12 })
  expect(shareOf('b')).toBeCloseTo(0.5, 1)
})

test("keeps sending a job's files to the same node while free space changes", () => {
  report({ b: 1e12, c: 4e12 })
  const before = keys.map(placeOf)
  report({ b: 4e12, c: 1e12 })
  expect(keys.map(placeOf)).toEqual(before)
})

test("spreads one agent's unrelated files over the other nodes", async () => {
  const nodes = new Set<string>()
  for (const text of keys.slice(0, 8))
    for (const node of await rig.agent('a').blobs.replicate((await put(text)).sha256)) nodes.add(node)
  expect([...nodes].sort()).toEqual(['a', 'b', 'c'])
})

test('sends a sync to the node of the previous one, also if the agent has restarted since', async () => {
  report({ b: 1e3, c: 1e15 })
  const { sha256, bytes } = await put('weights')
  const tree = await put(`${JSON.stringify({ path: 'f', bytes, sha256 })}\n`)
  const { signal } = new AbortController()
  const options = { blobs: rig.agent('a').blobs, key: 'exp', patienceMs: 60_000, signal }
  expect(await replicateTree(tree, { ...options, preferred: ['a', 'b'] })).toEqual(['a', 'b'])
})
