// test/interop/serving/gguf.test.ts reads real files.
import { expect, test } from 'vitest'
import { ggufLayout } from './gguf-layout.ts'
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

test('lets other work run while it skips a vocabulary', async () => {
  const data = Buffer.concat([
    ...start,
    ...text('tokens'),
    u32(9),
    u32(8),
    u64(2 ** 17),
    Buffer.alloc(2 ** 20),
  ])
  const inspected = inspectGguf({ sizes: new Map(), read: () => Promise.resolve(data) }, 'm.gguf')
  expect(await Promise.race([inspected, new Promise((resolve) => setImmediate(resolve, 'other'))])).toBe(
    'other',
  )
})

const layersOf = (architecture: string, fields: Record<string, number | number[]>) =>
  ggufLayout(
    architecture,
    new Map(Object.entries(fields).map(([key, value]) => [`${architecture}.${key}`, value])),
  ).layers

test("reads Gemma 4's listed windows, head counts and shared layers", () => {
  const layers = layersOf('gemma4', {
    block_count: 3,
    'attention.head_count_kv': [16, 4, 16],
    'attention.key_length': 512,
    'attention.key_length_swa': 256,
    'attention.sliding_window': 1024,
    'attention.sliding_window_pattern': [1, 0, 1],
    'attention.shared_kv_layers': 1,
  })
  expect(layers).toMatchObject([{ keys: 4096, window: 1024 }, { keys: 2048, window: undefined }, { keys: 0 }])
})

test('limits the number of layers', () => {
  expect(layersOf('llama', { block_count: 2 ** 30 })).toHaveLength(512)
})
