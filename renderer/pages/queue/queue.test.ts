import { expect, test } from 'vitest'
import type { Explanation } from '../../../contract/workload/scheduling.ts'
import { experiment, node, task } from '../../testing/objects.ts'
import { freeGpus, heldBy, idleWork, pendingOf } from './queue.ts'

const explanation = (position: number, more: Partial<Explanation> = {}) =>
  ({ position, nodes: [], rules: [], ...more }) as unknown as Explanation
const pending = (id: string, created_at: string) => experiment({ id, created_at, state: 'Queued' })

test('sorts pending jobs by queue position, then by submission time', () => {
  const all = [pending('new', '3'), pending('old', '1'), pending('next', '2'), experiment({ id: 'runs' })]
  expect(pendingOf(all).map(({ id }) => id)).toEqual(['old', 'next', 'new'])
  const known = new Map([
    ['new', explanation(1)],
    ['old', explanation(2)],
  ])
  expect(pendingOf(all, known).map(({ id }) => id)).toEqual(['new', 'old', 'next'])
})

test('lists the jobs that block a pending job, showing only the owner of private jobs', () => {
  const holder = (workload: string, owner: string) => ({
    task: '',
    workload,
    name: 'unet',
    owner,
    resources: {},
  })
  const nodes = [{ holders: [holder('e1', 'ana'), holder('', 'ben')] }, { holders: [holder('e1', 'ana')] }]
  const blockers = heldBy(explanation(1, { nodes: nodes as unknown as Explanation['nodes'] }))
  expect(blockers).toEqual(['unet (ana)', 'ben'])
  const reason = { code: 'over_quota', message: '' }
  expect(heldBy(explanation(1, { reason, nodes: nodes as unknown as Explanation['nodes'] }))).toEqual([])
})

test('the queue page counts free GPUs only on reachable nodes', () => {
  const gpus = (held: number) => ({
    allocatable: { cpu: 1, memory: 1, disk: 0, gpu: 4 },
    allocated: { cpu: 0, memory: 0, disk: 0, gpu: held },
  })
  expect(freeGpus([node(gpus(1)), node(gpus(4)), node({ ...gpus(0), liveness: 'unreachable' })])).toEqual({
    free: 3,
    all: 8,
  })
})

test('lists jobs with idle GPUs, longest idle first', () => {
  const holds = (id: string, idle_since: string | null, gpus = ['GPU-a']) =>
    experiment({ id, tasks: [task({ gpus, idle_since })] })
  const found = idleWork([holds('b', '2'), holds('works', null), holds('a', '1'), holds('cpu', '1', [])])
  expect(found.map(({ experiment: { id }, gpus, since }) => [id, gpus, since])).toEqual([
    ['a', 1, '1'],
    ['b', 1, '2'],
  ])
})
