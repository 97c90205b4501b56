import { expect, test } from 'vitest'
import { LogTail } from './tail.ts'
import { entryBytes } from './types.ts'

test('copies a small Raft log entry instead of retaining its large source buffer', () => {
  const received = new Uint8Array(65_536).fill(7)
  const tail = new LogTail(0, 0)
  tail.append([
    { index: 1, term: 1, kind: 'normal', data: received.subarray(100, 104) },
    { index: 2, term: 1, kind: 'normal', data: received },
  ])
  const [small, whole] = tail.slice(1, 3, Infinity)
  expect([...(small?.data ?? [])]).toEqual([7, 7, 7, 7])
  expect(small?.data.buffer).not.toBe(received.buffer)
  expect(whole?.data.buffer).toBe(received.buffer)
})

const filled = (index: number, term: number, length: number) =>
  ({ index, term, kind: 'normal', data: Buffer.alloc(length, index + term) }) as const

test('packs small Raft log entries into shared buffers and reads them back unchanged', () => {
  const entries = Array.from({ length: 1000 }, (_, at) => filled(at + 1, 1, at % 400))
  const read = new LogTail(0, 0, entries).slice(1, 1001, Infinity)
  expect(read).toEqual(entries)
  expect(new Set(read.map(({ data }) => data.buffer)).size).toBeLessThan(20)
})

test('overwriting a Raft log entry does not change the entry that a caller has already read', () => {
  const tail = new LogTail(0, 0, [filled(1, 1, 10), filled(2, 1, 10)])
  const sent = tail.slice(2, 3, Infinity)
  tail.append([filled(2, 2, 4)])
  expect(sent).toEqual([filled(2, 1, 10)])
  expect(tail.slice(1, 3, Infinity)).toEqual([filled(1, 1, 10), filled(2, 2, 4)])
  expect(tail.bytesAfter(1)).toBe(entryBytes(filled(2, 2, 4)))
})
