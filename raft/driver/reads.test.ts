import { expect, test } from 'vitest'
import { Reads } from './reads.ts'
import { systemEnv } from './env.ts'

const retryMs = 1200

/** Runs a read barrier whose requests are answered after `answerMs`, in ticks of 100 ms. */
function reading(answerMs: number, changesAt?: number): Promise<number> {
  let now = 0
  const requests: { readonly id: string; readonly at: number }[] = []
  const reads = new Reads(
    { ...systemEnv, now: () => now },
    retryMs,
    (id) => requests.push({ id, at: now }) > 0,
  )
  const answer = reads.barrier(5_000).then(() => now)
  for (; now < 10_000; now += 100) {
    reads.flush()
    while (requests[0] && requests[0].at + answerMs <= now) reads.onRead(requests.shift()!.id, 7, 7)
    if (now === changesAt) reads.retry(true)
    reads.tick()
  }
  return answer
}

test('a Raft read accepts a late reply from the leader, even after several retries', async () => {
  await expect(reading(500)).resolves.toBeDefined()
  await expect(reading(3 * retryMs)).resolves.toBeDefined()
  await expect(reading(3 * retryMs, 600)).resolves.toBeDefined()
  await expect(reading(5_100)).rejects.toMatchObject({ code: 'no_leader' })
})
