import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { ProblemError } from '../../contract/index.ts'
import type { Cluster } from './cluster.ts'
import { type ChoreOptions, startChore } from './leader-chore.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function start(options: Partial<ChoreOptions<void>>) {
  const status = { isLeader: true }
  const warn = vi.fn()
  const work = vi.fn(async () => {})
  const cluster = { status: () => status } as unknown as Cluster
  const chore = startChore(cluster, { warn }, { work, failure: 'failed', everyMs: 10, ...options })
  onTestFinished(() => chore.stop())
  return { chore, status, warn, work }
}

it('runs a periodic background task only while the node is the leader', async () => {
  const reset = vi.fn()
  const { chore, status, work } = start({ reset })
  await vi.advanceTimersByTimeAsync(20)
  status.isLeader = false
  await vi.advanceTimersByTimeAsync(10)
  chore.stop()
  await vi.advanceTimersByTimeAsync(50)
  expect(work).toHaveBeenCalledTimes(2)
  expect(reset).toHaveBeenCalledOnce()
})

it('waits for a slow background task to finish, and pauses before running the task again', async () => {
  const { work } = start({ spacingMs: (tookMs) => 3 * tookMs })
  work.mockImplementation(() => new Promise((resolve) => setTimeout(resolve, 25)))
  await vi.advanceTimersByTimeAsync(80)
  expect(work).toHaveBeenCalledOnce()
  await vi.advanceTimersByTimeAsync(10)
  expect(work).toHaveBeenCalledTimes(2)
})

it.each([
  [false, 2],
  [true, 1],
])(
  "retries the leader's failed background work (expects refusals: %s, warnings: %i)",
  async (expectsRefusals, warnings) => {
    const { warn, work } = start({ expectsRefusals })
    work.mockRejectedValueOnce(new ProblemError('no_leader')).mockRejectedValueOnce(new Error('bug'))
    await vi.advanceTimersByTimeAsync(30)
    expect(work).toHaveBeenCalledTimes(3)
    expect(warn).toHaveBeenCalledTimes(warnings)
  },
)
