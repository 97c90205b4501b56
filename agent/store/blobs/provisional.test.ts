import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { Provisional } from './provisional.ts'

test('frees what it brought, and nothing that was here or that somebody else needs by now', async () => {
  /** Names of files with their last touch, as a store of one's own would have them. */
  const held = new Map<string, number>()
  let clock = 0
  const blobs = {
    put: async (source: Readable) => {
      const sha256 = await text(source)
      const isNew = !held.has(sha256)
      held.set(sha256, ++clock)
      return { sha256, bytes: sha256.length, isNew, touched: clock }
    },
    read: () => Readable.from([]),
    open: async () => ({ bytes: 0, body: Readable.from([]) }),
    size: async () => undefined,
    sweep: (sha256: string, since: number) => (held.get(sha256) ?? Infinity) <= since && held.delete(sha256),
  }
  const files = new Provisional(blobs)
  await blobs.put(Readable.from(['before']))
  for (const name of ['before', 'mine', 'twice', 'shared', 'twice']) await files.put(Readable.from([name]))
  await blobs.put(Readable.from(['shared']))
  files.undo()
  expect([...held.keys()]).toEqual(['before', 'shared'])
})
