// test/interop/serving/gguf.test.ts reads real files.
import { expect, test } from 'vitest'
import { inspectGguf } from './gguf.ts'

const u32 = (value: number) => Buffer.from(Uint32Array.of(value).buffer)
const u64 = (value: number) => Buffer.from(BigUint64Array.of(BigInt(value)).buffer)
const text = (value: string) => [u64(value.length), Buffer.from(value)]
const start = [
  Buffer.from('GGUF'),
  u32(3),
  u64(0),
  u64(3),
  ...text('general.architecture'),
  u32(8),
  ...text('llama'),
]

test.each([
  ['an endless array of strings', [u32(9), u32(8), u64(2 ** 47), Buffer.alloc(20 * 1024 ** 2)]],
  ['an endless string', [u32(8), u64(2 ** 47)]],
  ['nested arrays', [u32(9), u32(9), u64(5)]],
  ['an unknown type', [u32(99)]],
])('uses the readable part of a GGUF header with %s', async (_, rest) => {
  const data = Buffer.concat([
    ...start,
    ...text('llama.context_length'),
    u32(4),
    u32(2048),
    ...text('bad'),
    ...rest,
  ])
  const files = {
    sizes: new Map([['m.gguf', data.length]]),
    read: async (_: string, most: number) => data.subarray(0, most),
  }
  expect(await inspectGguf(files, 'm.gguf')).toMatchObject({ task: 'chat', context: 2048 })
})
