import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { cluster } from '../../../cluster/testing/replica.ts'
import { readDeadlines } from '../../host/lease-deadlines.ts'
import { LeaseGuard } from './guard.ts'
import { markPaused } from './pause-marks.ts'

async function setUp() {
  const dataDir = await mkdtemp(path.join(os.tmpdir(), 'leases-'))
  onTestFinished(() => rm(dataDir, { recursive: true }))
  const replica = cluster([1, 1, 1])
  const clock = vi.fn(() => 0)
  const ensureKeeper = vi.fn<() => void>()
  const guard = new LeaseGuard({
    cluster: { self: { node: 'node-1', member: 1 }, state: () => replica.state },
    dataDir,
    dockerSocket: null,
    log: { warn: () => expect.unreachable('A write has failed.') },
    clock,
    ensureKeeper,
  })
  function place(id: string) {
    replica.submit(id, { cpu: 1, gpu: 0, loss_policy: { kind: 'lease', seconds: 60 } })
    replica.place(id, [[`${id}-worker-0`, 'node-1']])
    return replica.state.tasks.get(`${id}-worker-0`)!
  }
  return { guard, dataDir, place, clock, ensureKeeper }
}

test('attempts that begin during a write share the next one, and wait for it', async () => {
  const { guard, dataDir, place, ensureKeeper } = await setUp()
  const begin = async (id: string) => {
    await guard.begin(place(id))
    expect(readDeadlines(dataDir)?.leases.map(({ task }) => task)).toContain(`${id}-worker-0`)
  }
  const first = begin('first')
  // This lets the write begin, but not end.
  await Promise.resolve()
  await Promise.all([first, begin('second'), begin('third')])
  expect(ensureKeeper).toHaveBeenCalledTimes(2)
})

test('refuses an attempt whose lease expires during the write', async () => {
  const { guard, place, clock } = await setUp()
  const beginning = guard.begin(place('first'))
  clock.mockReturnValue(60_000)
  await expect(beginning).rejects.toThrow('the lease has expired')
})

test('removes a pause mark only after the renewal is written, and a stop waits for that write', async () => {
  const { guard, dataDir, place } = await setUp()
  const task = place('first')
  markPaused(dataDir, task.id, task.attempt)
  guard.heard(5000)
  const releasing = guard.release(task)
  expect(guard.pauseMarkOf(task)).toBeDefined()
  await guard.stop()
  expect(readDeadlines(dataDir)?.heard).toBe(5000)
  await releasing
  expect(guard.pauseMarkOf(task)).toBeUndefined()
})
