import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { interleave, mergeInOrder } from './merge.ts'

async function* from<T>(items: readonly T[], failure?: Error): AsyncGenerator<T> {
  yield* items
  if (failure) throw failure
}
async function collect<T>(source: AsyncIterable<T>): Promise<T[]> {
  const items: T[] = []
  for await (const item of source) items.push(item)
  return items
}
const sources = fc.array(fc.array(fc.integer({ min: 0, max: 50 }), { maxLength: 20 }), { maxLength: 6 })

describe('mergeInOrder', () => {
  it('merges sorted streams into one sorted stream', async () => {
    await fc.assert(
      fc.property(sources, async (lists) => {
        const sorted = lists.map((list) => list.toSorted((a, b) => a - b))
        const merged = await collect(
          mergeInOrder(
            sorted.map((list) => from(list)),
            (a, b) => a < b,
          ),
        )
        expect(merged).toEqual(lists.flat().toSorted((a, b) => a - b))
      }),
    )
  })

  it('closes all merged streams when the reader stops', async () => {
    const closed: string[] = []
    async function* endless(name: string) {
      try {
        for (let at = 0; ; at++) yield at
      } finally {
        closed.push(name)
      }
    }
    for await (const at of mergeInOrder([endless('a'), endless('b')], (a, b) => a < b)) if (at === 3) break
    expect(closed.toSorted()).toEqual(['a', 'b'])
  })
})

describe('interleave', () => {
  it('interleaves streams and preserves the order within each stream', async () => {
    await fc.assert(
      fc.property(sources, async (lists) => {
        const tagged = lists.map((list, source) => from(list.map((value) => ({ source, value }))))
        const received = await collect(interleave(tagged, new AbortController().signal))
        for (const [source, list] of lists.entries())
          expect(received.filter((item) => item.source === source).map((item) => item.value)).toEqual(list)
      }),
    )
  })

  it('reports the error of one merged stream only after the other streams finish', async () => {
    const received: number[] = []
    const reading = (async () => {
      const all = [from([1], new Error('lost')), from([2, 3])]
      for await (const item of interleave(all, new AbortController().signal)) received.push(item)
    })()
    await expect(reading).rejects.toThrow('lost')
    expect(received.toSorted()).toEqual([1, 2, 3])
  })

  it('buffers a limited number of items when the reader of merged streams is slow', async () => {
    let produced = 0
    async function* fast() {
      for (;;) yield ++produced
    }
    for await (const item of interleave([fast()], new AbortController().signal)) {
      for (let turn = 0; turn < 200; turn++) await Promise.resolve()
      if (item === 1) break
    }
    expect(produced).toBeLessThan(70)
  })

  it('stops merging streams when the caller cancels', async () => {
    const control = new AbortController()
    async function* waiting() {
      yield 1
      await new Promise((resolve) => control.signal.addEventListener('abort', resolve))
    }
    const received: number[] = []
    for await (const item of interleave([waiting()], control.signal)) {
      received.push(item)
      control.abort()
    }
    expect(received).toEqual([1])
  })
})
