import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { crc32 } from 'node:zlib'
import { expect, it } from 'vitest'
import { createClient } from '../api/client.ts'
import type { TreeEntry } from './entry.ts'
import { uploadTree } from './upload.ts'

it('stores a directory in a limited number of blobs, even after many small edits', async () => {
  const client = createClient(() => Promise.resolve(Response.json({ sha256s: [] })))
  const entries: TreeEntry[] = []
  const counts: number[] = []
  for (let edit = 0; edit < 67; edit++) {
    const previous = structuredClone(entries)
    entries.push({ path: `${edit}.py`, type: 'file', mode: 0o644, mtime_us: 0, bytes: 5 })
    await uploadTree({
      client,
      entries,
      previous,
      crc32,
      createHash: () => createHash('sha256'),
      read: ({ path }) => Readable.from([Buffer.from(path)]),
      bodyOf: () => expect.unreachable(),
      open: () => expect.unreachable(),
      sendBlob: () => expect.unreachable(),
      onProgress: () => undefined,
    })
    counts.push(new Set(entries.flatMap(({ parts = [] }) => parts.map(([blob]) => blob))).size)
  }
  expect(counts.slice(-4)).toEqual([64, 65, 1, 2])
})
