import { expect, test } from 'vitest'
import { Reads } from './reads.ts'
import { systemEnv } from './env.ts'

const retryMs = 1200

/** Reads of a member whose questions are answered after so long, ms, as ticks of 100 ms go by. */
function reading(answerMs: number, changesAt?: number): Promise<number> {
  let now = 0
  const asked: { readonly id: string; readonly at: number }[] = []
  const reads = new Reads({ ...systemEnv, now: () => now }, retryMs, (id) => asked.push({ id, at: now }) > 0)
  const answer = reads.barrier(5_000).then(() => now)
  for (; now < 10_000; now += 100) {
    reads.flush()
    while (asked[0] && asked[0].at + answerMs <= now) reads.onRead(asked.shift()!.id, 7, 7)
    if (now === changesAt) reads.retry(true)
    reads.tick()
  }
  return answer
}

test('a read is answered however often it was asked again meanwhile', async () => {
  await expect(reading(500)).resolves.toBeDefined()
  await expect(reading(3 * retryMs)).resolves.toBeDefined()
  await expect(reading(3 * retryMs, 600)).resolves.toBeDefined()
  await expect(reading(5_100)).rejects.toMatchObject({ code: 'no_leader' })
})
