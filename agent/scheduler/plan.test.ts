import { Map as ImmutableMap } from 'immutable'
import { describe, expect, it } from 'vitest'
import type { Inventory, Resources, RunState } from '../../contract/index.ts'
import { reasonView } from '../../contract/messages/cluster.ts'
import type { WorkloadRow, NodeRow, State, TaskRow } from '../state/state.ts'
import { emptyState } from '../state/core/transaction.ts'
import { finish } from './cluster-index.ts'
import { explainSteps } from './explain.ts'
import { plan, type Surroundings } from './plan.ts'
import { calm } from './surroundings.ts'
import { because } from '../cluster/testing/reasons.ts'

const GiB = 1024 ** 3
const ready: Surroundings = calm(Date.parse('2026-03-01T08:00:00Z'))

function node(member: number, cpu: number, gpus: string[] = [], inventory: Partial<Inventory> = {}): NodeRow {
  return {
    id: `node-${member}`,
    name: `host-${member}`,
    member,
    address: '',
    joined_at: '',
    gpus,
    resource_version: 1,
    allocatable: { cpu, memory: 8 * GiB, gpu: gpus.length, disk: 100 * GiB },
    inventory: { gpus: [], runtimes: ['docker'], default_image: 'base', ...inventory } as Inventory,
  }
}

function experiment(
  id: string,
  needs: Partial<Resources>[],
  more: { state?: RunState; image?: string; at?: string } = {},
) {
  const tasks = needs.map((part, index): TaskRow => ({
    id: `${id}-worker-${index}`,
    workload: id,
    role: 'worker',
    index,
    state: more.state ?? 'Accepted',
    reason: null,
    attempt: 0,
    resources: { cpu: 1, memory: GiB, gpu: 0, disk: 0, ...part },
    node: null,
    runtime: null,
    gpus: [],
    token_sha256: null,
    exit_code: null,
    started_at: null,
    finished_at: null,
    artifacts: null,
    log: null,
    metrics: null,
    resource_version: 1,
  }))
  const row = {
    id,
    name: id,
    owner: 'ana',
    state: more.state ?? 'Accepted',
    reason: null,
    stop_requested: false,
    created_at: more.at ?? '2026-03-01T07:00:00Z',
    started_at: null,
    finished_at: null,
    tasks: tasks.map((task) => task.id),
    resource_version: 1,
    spec: {
      name: id,
      type: 'script',
      tags: [],
      roles: {
        worker: {
          replicas: needs.length,
          command: ['x'],
          env: {},
          ...(more.image ? { image: more.image } : {}),
        },
      },
    },
  } as unknown as WorkloadRow
  return { row, tasks }
}

function state(nodes: NodeRow[], workloads: ReturnType<typeof experiment>[]): State {
  return {
    ...emptyState,
    nodes: ImmutableMap(nodes.map((row) => [row.id, row])),
    workloads: ImmutableMap(workloads.map(({ row }) => [row.id, row])),
    tasks: ImmutableMap(workloads.flatMap(({ tasks }) => tasks.map((row) => [row.id, row] as const))),
  }
}

const where = (result: ReturnType<typeof plan>) =>
  Object.fromEntries(result.place.flatMap(({ placements }) => placements.map((p) => [p.task, p.node])))

describe('plan', () => {
  it('fills the first node with free capacity before using the next', () => {
    const result = plan(
      state([node(1, 2), node(2, 2)], [experiment('a', [{ cpu: 2 }]), experiment('b', [{ cpu: 1 }])]),
      ready,
    )
    expect(where(result)).toEqual({ 'a-worker-0': 'node-1', 'b-worker-0': 'node-2' })
  })

  it('places a task only on a node with its host path, or explains why no node qualifies', () => {
    const { row, tasks } = experiment('a', [{ cpu: 1 }])
    const mounts = [{ path: '/data/wiki', target: '/wiki', read_only: true }]
    const mounting = { tasks, row: { ...row, spec: { ...row.spec, mounts } } }
    const planWith = (paths: NonNullable<NodeRow['paths']>) => {
      const nodes: NodeRow[] = [
        { ...node(1, 2), paths: { 'ana:/data/wiki': 'missing' } },
        { ...node(2, 2), paths },
      ]
      return plan(state(nodes, [mounting]), ready)
    }
    expect(where(planWith({ 'ana:/data/wiki': 'found' }))).toEqual({ 'a-worker-0': 'node-2' })
    expect(planWith({ 'ben:/data/wiki': 'found' }).wait[0]?.reason.code).toBe('checking_paths')
    expect(reasonView(planWith({ 'ana:/data/wiki': 'unresponsive' }).wait[0]?.reason)?.message).toMatch(
      /^Unschedulable.*host-1: \/data\/wiki does not exist.*host-2: the file system of \/data\/wiki is not responding/,
    )
  })

  it('places all tasks of a distributed job or none', () => {
    const two = experiment('gang', [{ cpu: 2 }, { cpu: 2 }, { cpu: 2 }])
    const result = plan(state([node(1, 2), node(2, 2)], [two, experiment('small', [{ cpu: 1 }])]), ready)
    expect(where(result)).toEqual({ 'small-worker-0': 'node-1' })
    expect(result.wait.map((one) => ({ ...one, reason: reasonView(one.reason) }))).toEqual([
      {
        workload: 'gang',
        reason: expect.objectContaining({
          code: 'no_room',
          message: expect.stringContaining('3 tasks must start together, but only 2 would fit'),
        }),
      },
    ])
  })

  it('lists nodes that could run a job before other nodes when explaining why it is pending', () => {
    const nodes = [node(1, 8), node(2, 8, ['GPU-a'])]
    const { wait } = plan(state(nodes, [experiment('a', [{ gpu: 1 }]), experiment('b', [{ gpu: 1 }])]), ready)
    expect(reasonView(wait[0]?.reason)?.message).toBe(
      'Insufficient capacity (host-2: 1 GPU requested, 0 free; host-1: 1 GPU requested, 0 allocatable).',
    )
  })

  it('reports the missing resources of each node in the pending reason', () => {
    const result = plan(state([node(1, 2), node(2, 1)], [experiment('a', [{ cpu: 4, gpu: 1 }])]), ready)
    expect(reasonView(result.wait[0]?.reason)?.message).toBe(
      'Unschedulable on the current nodes (host-1: 4 CPUs requested, 2 CPUs free; 1 GPU requested, 0 allocatable; host-2: 4 CPUs requested, 1 CPU free; 1 GPU requested, 0 allocatable).',
    )
  })

  it('allocates each GPU once, by UUID', () => {
    const needs = [{ gpu: 1 }]
    const result = plan(
      state(
        [node(1, 8, ['GPU-a', 'GPU-b'])],
        [experiment('a', needs), experiment('b', needs), experiment('c', needs)],
      ),
      ready,
    )
    expect(result.place.map(({ placements }) => placements[0]?.gpus)).toEqual([['GPU-a'], ['GPU-b']])
    expect(result.wait.map(({ workload }) => workload)).toEqual(['c'])
  })

  it("subtracts the resources of running tasks from a node's capacity", () => {
    const busy = experiment('busy', [{ cpu: 2 }], { state: 'Running' })
    const held = { ...busy, tasks: busy.tasks.map((task) => ({ ...task, node: 'node-1' })) }
    expect(
      where(plan(state([node(1, 2), node(2, 2)], [held, experiment('next', [{ cpu: 1 }])]), ready)),
    ).toEqual({ 'next-worker-0': 'node-2' })
  })

  it('skips nodes that are unreachable or low on disk space, and reports why', () => {
    const surroundings: Surroundings = {
      ...ready,
      liveness: (id) => (id === 'node-1' ? 'unreachable' : 'ready'),
      diskLow: (id) => id === 'node-2',
    }
    const result = plan(state([node(1, 2), node(2, 2)], [experiment('a', [{}])]), surroundings)
    expect(reasonView(result.wait[0]?.reason)?.message).toBe(
      'Insufficient capacity (host-1: unreachable; host-2: low on disk space).',
    )
  })

  it('runs a job with an image in Docker, and a job without one as a process', () => {
    const nodes = [node(1, 2, [], { runtimes: ['process'], default_image: null }), node(2, 1)]
    const result = plan(
      state(nodes, [experiment('plain', [{}]), experiment('image', [{}], { image: 'python:3' })]),
      ready,
    )
    expect(
      result.place.map(({ placements }) => placements.map(({ node, runtime }) => [node, runtime])),
    ).toEqual([[['node-2', 'docker']], [['node-1', 'process']]]) // 'image' sorts before 'plain'
  })

  it('prefers a node that already has the image, even under an equivalent name', () => {
    const here = state(
      [node(1, 2), node(2, 2)],
      [experiment('a', [{}], { image: 'docker.io/library/python' })],
    )
    const images = (id: string) => new Set(id === 'node-2' ? ['python:latest'] : [])
    expect(where(plan(here, { ...ready, images }))).toEqual({ 'a-worker-0': 'node-2' })
    expect(where(plan(here, ready))).toEqual({ 'a-worker-0': 'node-1' })
  })

  it('places the oldest job first, and skips jobs that are being stopped', () => {
    const stopping = experiment('a', [{ cpu: 2 }], { at: '1' })
    const stopped = { ...stopping, row: { ...stopping.row, stop_requested: true } }
    const result = plan(
      state(
        [node(1, 2)],
        [
          experiment('young', [{ cpu: 2 }], { at: '3' }),
          stopped,
          experiment('old', [{ cpu: 2 }], { at: '2' }),
        ],
      ),
      ready,
    )
    expect(where(result)).toEqual({ 'old-worker-0': 'node-1' })
  })
})

it('names the node of a running job in its scheduling explanation', () => {
  const { row, tasks } = experiment('a', [{}], { state: 'Running' })
  const now = state([node(1, 2)], [{ row, tasks: tasks.map((task) => ({ ...task, node: 'node-1' })) }])
  expect(finish(explainSteps(now, ready, 'a')).nodes).toMatchObject([{ node: 'node-1', name: 'host-1' }])
})

it('names the nodes whose GPUs are used by processes outside the cluster', () => {
  const blocked = new Map([['GPU-a', because('gpu_in_use', 'in use outside the cluster by python')]])
  const now = state([node(1, 8, ['GPU-a'])], [experiment('a', [{ gpu: 1 }])])
  const { help } = finish(explainSteps(now, { ...ready, blockedGpus: () => blocked }, 'a'))
  expect(help).toContain('Processes outside the cluster are using GPUs on host-1. See `submarine node get`.')
})

it("tells a pending job's owner when lower-priority jobs become preemptible", () => {
  const runningFor = (minutes: number) => {
    const { row, tasks } = experiment('low', [{ cpu: 2 }], { state: 'Running' })
    const started_at = new Date(ready.now - minutes * 60_000).toISOString()
    return {
      row: { ...row, spec: { ...row.spec, priority: 'low' as const } },
      tasks: tasks.map((task) => ({ ...task, node: 'node-1', started_at })),
    }
  }
  const helpAfter = (minutes: number) => {
    const now = state([node(1, 2)], [runningFor(minutes), experiment('a', [{ cpu: 2 }])])
    return finish(explainSteps(now, ready, 'a')).help
  }
  expect(helpAfter(4)).toContain(
    'Lower-priority jobs can be preempted once they have run for 10 minutes, in 6m 0s at the latest.',
  )
  expect(helpAfter(11)).toEqual([])
})
