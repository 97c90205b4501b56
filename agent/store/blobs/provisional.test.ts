import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { Provisional } from './provisional.ts'

test('rolling back a write to the blob store deletes only new files that no other writer stored', async () => {
  /** The fake store: each blob's name and last-touched time. */
  const stored = new Map<string, number>()
  let clock = 0
  const blobs = {
    put: async (source: Readable) => {
      const sha256 = await text(source)
      const isNew = !stored.has(sha256)
      stored.set(sha256, ++clock)
      return { sha256, bytes: sha256.length, isNew, touched: clock }
    },
    read: () => Readable.from([]),
    open: async () => ({ bytes: 0, body: Readable.from([]) }),
    replicate: async () => [],
    size: async () => undefined,
    sweep: (sha256: string, since: number) =>
      (stored.get(sha256) ?? Infinity) <= since && stored.delete(sha256),
  }
  const files = new Provisional(blobs)
  await blobs.put(Readable.from(['before']))
  for (const name of ['before', 'mine', 'twice', 'shared', 'twice']) await files.put(Readable.from([name]))
  await blobs.put(Readable.from(['shared']))
  files.undo()
  expect([...stored.keys()]).toEqual(['before', 'shared'])
})
