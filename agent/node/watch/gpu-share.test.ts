import { expect, it, vi } from 'vitest'
import { render } from '../../../contract/messages/cluster.ts'
import { emptyState } from '../../state/core/transaction.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { AttemptRecord } from '../attempt/records.ts'
import type { Found } from '../attempt/runtime.ts'
import { taskRow } from '../testing/rows.ts'
import { judgeShare, watchGpuShare } from './gpu-share.ts'

const GiB = 1024 ** 3

// Each task is [share, used], in GiB on a GPU with 24.
it.each<[string, number[][], string[]]>([
  [
    'a large CUDA context on a fully promised GPU',
    [
      [12, 12.2],
      [12, 1],
    ],
    ['within', 'within'],
  ],
  ['an excess on a GPU without other tasks', [[4, 23]], ['beyond']],
  [
    'an excess that nobody is promised',
    [
      [4, 12],
      [12, 0],
    ],
    ['beyond', 'within'],
  ],
  [
    'an excess in a share that is not used yet',
    [
      [4, 13],
      [12, 0],
    ],
    ['takes', 'within'],
  ],
  [
    'two excesses, of which only the smaller fits',
    [
      [4, 10],
      [4, 7],
      [12, 1],
    ],
    ['takes', 'beyond', 'within'],
  ],
  [
    'two equal excesses, of which one fits',
    [
      [4, 7],
      [4, 7],
      [12, 1],
    ],
    ['beyond', 'takes', 'within'],
  ],
])('judges %s', (_, sizes, verdicts) => {
  const all = sizes.map(([share = 0, used = 0], at) => ({
    id: `${at}`,
    share: share * GiB,
    used: used * GiB,
  }))
  expect(all.map((one) => judgeShare(one, all, 24 * GiB))).toEqual(verdicts)
})

/** Watches a task with 4 GiB beside one with 12 GiB. Its two processes together use each of `readings` in turn. */
async function watched(record: Partial<AttemptRecord>, ...readings: number[]) {
  const rowOf = (id: string, share: number) =>
    taskRow({ id, node: 'node-1', state: 'Running', gpus: ['a'], gpu: { share: share * GiB } })
  const task = rowOf('own', 4)
  const state = {
    ...emptyState,
    tasks: emptyState.tasks.set('own', task).set('other', rowOf('other', 12)),
    nodes: emptyState.nodes.set('node-1', {
      inventory: { gpus: [{ uuid: 'a', memory: 24 * GiB }] },
    } as never),
  }
  const remember = async (change: object) => void Object.assign(record, change)
  const over = new AbortController()
  // The watch looks at each reading twice.
  const uses = readings.flatMap((used) => {
    const process = { task: 'own', kind: 'compute', memory: (used * GiB) / 2 }
    return Array<object>(2).fill({ processes: [process, process] })
  })
  const context = {
    node: 'node-1',
    cluster: { state: () => state },
    runtime: { stop: vi.fn() },
    timing: { gpuShare: 0 },
    gpuUse: () => uses.shift() ?? over.abort(),
    streams: { append: async () => ({}) },
    log: { warn: () => undefined },
  }
  const attempt = { task, record, remember } as unknown as Attempt
  await watchGpuShare(attempt, {} as Found, context as never, over.signal).catch(() => undefined)
  return {
    isStopped: context.runtime.stop.mock.calls.length > 0,
    warnings: record.warnings?.map((one) => render(one)),
    reason: record.violation && render(record.violation.text),
  }
}

const warnings = [expect.stringContaining('uses 14 GiB of GPU memory, but its share is 4 GiB')]

it("stops a task whose processes together keep taking another task's share", async () => {
  expect(await watched({ isShareLimit: true }, 3, 14, 15)).toEqual({
    isStopped: true,
    warnings,
    reason: expect.stringContaining('used 15 GiB of GPU memory with a share of 4 GiB'),
  })
})

it('only warns, and only once, of short peaks', async () => {
  expect(await watched({ isShareLimit: true }, 14, 3, 15, 3)).toEqual({ isStopped: false, warnings })
})

it('never stops a task that an agent without the limit has started', async () => {
  expect(await watched({}, 14, 20, 20, 20)).toEqual({ isStopped: false, warnings })
})
