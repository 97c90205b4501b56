import { describe, expect, it } from 'vitest'
import { stateLevel } from '../../daemon/version.ts'
import type { Actor, WorkloadSpec, Inventory, ProblemError } from '../../../contract/index.ts'
import { defaultContainerPolicy } from '../../../contract/cluster/policy.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { apply } from '../apply.ts'
import type { Command, Placement, TaskReport } from '../commands.ts'
import type { TaskRow } from '../state.ts'
import { emptyState } from '../core/transaction.ts'
import { leaseSecondsOf } from './leases.ts'
import { because } from '../../cluster/testing/reasons.ts'

const GiB = 1024 ** 3
const admin: Actor = { kind: 'user', name: 'admin', role: 'admin' }
const at = (seconds: number) => new Date(Date.UTC(2026, 0, 1) + seconds * 1000).toISOString()

/** Applies commands to a state at times that the test chooses. */
class Replica {
  state = emptyState
  events: string[] = []
  #index = 0

  constructor() {
    this.do({
      type: 'cluster.create',
      id: 'c',
      name: 'lab',
      ca: 'p',
      sealed_ca_key: 's',
      admin: { name: 'admin', password_hash: 'h' },
      node: { name: 'host-1', address: 'h1:1' },
    })
    this.do({ type: 'joinToken.create', sha256: 't', expires_at: '2027-01-01T00:00:00.000Z' })
    this.do({ type: 'node.join', token_sha256: 't', name: 'host-2', address: 'h2:1' })
    for (const n of [1, 2]) this.do(nodeReport(n))
  }

  do(command: Command, seconds = 0): void {
    const applied = apply(this.state, ++this.#index, { v: 1, at: at(seconds), actor: admin, command })
    this.state = applied.state
    this.events.push(...applied.events.map(({ code }) => code))
    if ('problem' in applied.outcome) throw applied.outcome.problem
  }

  refused(command: Command, seconds = 0): string {
    try {
      this.do(command, seconds)
    } catch (error) {
      return (error as ProblemError).message
    }
    return 'accepted'
  }

  task(id: string) {
    return this.state.tasks.get(id)
  }

  experiment(id: string) {
    return this.state.workloads.get(id)
  }

  /** Submits an experiment, and starts it on host-1. */
  run(id: string, more: Partial<WorkloadSpec> = {}, replicas = 1, seconds = 0): void {
    this.do(create(id, more, replicas))
    this.do(place(id, [...Array(replicas).keys()]), seconds)
    for (let n = 0; n < replicas; n++)
      this.do(report(id, 'Running', { started_at: at(seconds), token_sha256: 't', boot_id: 'b1' }, n))
  }
}

const inventory = { runtimes: ['docker'], default_image: 'base', gpus: [] } as unknown as Inventory
const nodeReport = (n: number, boot_id = 'b1', state_level = stateLevel): Command => ({
  type: 'node.report',
  node: `node-${n}`,
  address: `h${n}:1`,
  inventory: { ...inventory, state_level },
  boot_id,
  gpus: [],
  allocatable: { cpu: 4, memory: 8 * GiB, gpu: 0, disk: 100 * GiB },
})
const create = (id: string, more: Partial<WorkloadSpec> = {}, replicas = 1): Command => ({
  type: 'workload.create',
  kind: 'experiment',
  id,
  owner: 'ana',
  spec: {
    name: id,
    type: 'script',
    tags: [],
    roles: {
      worker: { replicas, resources: { cpu: 1, memory: GiB, gpu: 0, disk: 0 }, command: ['x'], env: {} },
    },
    ...more,
  },
})
const place = (id: string, indices: readonly number[], attempt = 1, node = 'node-1'): Command => ({
  type: 'workload.place',
  id,
  placements: indices.map((n): Placement => ({
    task: `${id}-worker-${n}`,
    attempt,
    node,
    runtime: 'docker',
    gpus: [],
  })),
})
const report = (
  id: string,
  state: TaskReport['state'],
  more: Partial<TaskReport> = {},
  n = 0,
): TaskReport => ({
  type: 'task.report',
  task: `${id}-worker-${n}`,
  attempt: 1,
  node: 'node-1',
  state,
  ...more,
})
const retries = (limit: number) => ({ retries: { limit, backoff_seconds: 10, max_backoff_seconds: 30 } })
const lost = (id: string, more: Partial<Extract<Command, { type: 'task.lost' }>> = {}): Command => ({
  type: 'task.lost',
  task: `${id}-worker-0`,
  attempt: 1,
  reason: because('node_lost', 'gone'),
  ...more,
})

it('emits a new event for a queued job only when the type of its pending reason changes', () => {
  const replica = new Replica()
  replica.do(create('e'))
  replica.events = []
  const wait = (code: string, text: string) =>
    replica.do({ type: 'workload.wait', id: 'e', reason: because(code, text) })
  wait('no_room', '1 core free')
  expect(replica.events).toEqual(['experiment.queued'])
  wait('no_room', '2 cores free')
  wait('over_quota', 'too many')
  expect(replica.events).toEqual(['experiment.queued', 'experiment.queued'])
})

it('requeues a task up to five times if its host path is missing at startup', () => {
  const replica = new Replica()
  const policy = { ...defaultContainerPolicy, mounts: [{ path: '/data', read_only: true, for: ['*'] }] }
  replica.do({ type: 'policy.set', policy })
  replica.do(create('e', { mounts: [{ path: '/data/wiki', target: '/wiki', read_only: true }] }))
  const states = [1, 2, 3, 4, 5, 6].map((attempt) => {
    expect(replica.refused(place('e', [0], attempt))).toContain('does not meet')
    replica.do({ type: 'node.paths', node: 'node-1', changes: { 'ana:/data/wiki': 'found' } })
    replica.do(place('e', [0], attempt))
    replica.do(report('e', 'Failed', { attempt, reason: because('mount_unavailable', 'gone') }))
    return replica.task('e-worker-0')?.state
  })
  expect(states).toEqual(['Queued', 'Queued', 'Queued', 'Queued', 'Queued', 'Failed'])
})

describe('task failures', () => {
  it('retries a failed task with capped exponential back-off, and records each attempt', () => {
    const replica = new Replica()
    replica.run('e', retries(3))
    const pauses = [10, 20, 30]
    for (const [n, pause] of pauses.entries()) {
      const attempt = n + 1
      replica.do(report('e', 'Failed', { attempt, exit_code: attempt }), 100 * attempt)
      expect(replica.task('e-worker-0')).toMatchObject({
        state: 'Queued',
        node: null,
        retried: attempt,
        not_before: at(100 * attempt + pause),
      })
      expect(replica.refused(place('e', [0], attempt + 1), 100 * attempt + pause - 1)).toMatch(
        /cannot be retried before/,
      )
      replica.do(place('e', [0], attempt + 1), 100 * attempt + pause)
      replica.do(report('e', 'Running', { attempt: attempt + 1 }))
    }
    replica.do(report('e', 'Failed', { attempt: 4, exit_code: 4 }), 900)
    expect(replica.experiment('e')?.state).toBe('Failed')
    expect(replica.task('e-worker-0')?.past?.map(({ exit_code }) => exit_code)).toEqual([1, 2, 3])
    expect(replica.events.filter((code) => code === 'experiment.failed')).toHaveLength(1)
  })

  it("does not delay a failed task's retry because its node's clock is ahead", () => {
    const replica = new Replica()
    replica.run('e', retries(3))
    replica.do(report('e', 'Failed'), 7200)
    expect(replica.refused(place('e', [0], 2), 30)).toMatch(/cannot be retried before/)
    const wait = (text: string): Command => ({
      type: 'workload.wait',
      id: 'e',
      reason: because('not_before', text),
    })
    replica.do(wait('in two hours'), 1)
    replica.do(wait('soon'), 15)
    expect(replica.refused(place('e', [0], 2), 20)).toMatch(/cannot be retried before/)
    replica.do(place('e', [0], 2), 21)
  })

  it('restarts a task after both success and failure under restart: always', () => {
    const replica = new Replica()
    replica.run('s', { restart: 'always' })
    replica.do(report('s', 'Succeeded', { exit_code: 0, finished_at: at(5) }), 5)
    expect(replica.task('s-worker-0')).toMatchObject({
      state: 'Queued',
      not_before: at(15),
      reason: { code: 'restarted' },
    })
    const again = (attempt: number, began: number, ended: number) => {
      replica.do(place('s', [0], attempt), began)
      replica.do(report('s', 'Running', { attempt, started_at: at(began) }), began)
      replica.do(report('s', 'Failed', { attempt, exit_code: 1, finished_at: at(ended) }), ended)
      return replica.task('s-worker-0')?.not_before
    }
    expect(again(2, 20, 30)).toBe(at(50))
    // A long run resets the back-off.
    expect(again(3, 100, 1000)).toBe(at(1010))
    expect(replica.experiment('s')?.state).toBe('Queued')
    replica.do({ type: 'workload.stop', id: 's' }, 1011)
    expect(replica.experiment('s')?.state).toBe('Stopped')
    replica.run('f', { restart: 'on-failure' })
    replica.do(report('f', 'Succeeded', { exit_code: 0 }))
    expect(replica.experiment('f')?.state).toBe('Succeeded')
  })

  it('counts failures, but not successful exits, towards the retry limit', () => {
    const replica = new Replica()
    replica.run('s', { restart: 'always', ...retries(1) })
    const ends = ['Succeeded', 'Succeeded', 'Succeeded', 'Failed', 'Failed'] as const
    const states = ends.map((state, n) => {
      if (n) replica.do(place('s', [0], n + 1), 100 * n)
      replica.do(report('s', state, { attempt: n + 1 }), 100 * n + 1)
      return replica.experiment('s')?.state
    })
    expect(states).toEqual(['Queued', 'Queued', 'Queued', 'Queued', 'Failed'])
  })

  it("retains the attempt with the latest checkpoint when a task's old attempts are deleted", () => {
    const replica = new Replica()
    replica.run('e', retries(99))
    const artifacts = { files: 1, bytes: 1, sha256: 'a', holders: ['node-1'] }
    replica.do(report('e', 'Failed', { artifacts }))
    for (let attempt = 2; attempt < 25; attempt++) {
      replica.do(place('e', [0], attempt), 1000 * attempt)
      replica.do(report('e', 'Failed', { attempt }), 1000 * attempt)
    }
    const past = replica.task('e-worker-0')?.past?.map(({ attempt }) => attempt)
    expect([past?.length, past?.slice(0, 2), past?.at(-1)]).toEqual([20, [1, 6], 24])
  })

  it('does not retry a task that exceeded its time limit, and rejects its late status reports', () => {
    const replica = new Replica()
    replica.run('slow', retries(3))
    replica.do(report('slow', 'Failed', { reason: because('timeout', 'too long') }))
    expect(replica.experiment('slow')?.state).toBe('Failed')
    replica.run('e', retries(3))
    replica.do(report('e', 'Failed'))
    expect(replica.refused(report('e', 'Succeeded'))).toBe('Attempt 1 of e-worker-0 has already ended.')
    expect(replica.task('e-worker-0')?.state).toBe('Queued')
  })

  it('restarts all tasks of a distributed job together when one fails', () => {
    const replica = new Replica()
    replica.run('g', retries(1), 2)
    replica.do(report('g', 'Failed', {}, 1), 50)
    expect(replica.task('g-worker-0')).toMatchObject({
      state: 'Running',
      evict: { cause: 'retry', then: 'queue' },
    })
    expect(replica.refused(place('g', [1], 2), 99)).toMatch(/still running/)
    replica.do(report('g', 'Stopped'), 55)
    expect(replica.experiment('g')?.state).toBe('Queued')
    expect(replica.refused(place('g', [1], 2), 99)).toMatch(/each of the 2 pending tasks/)
    replica.do(place('g', [0, 1], 2), 99)
    expect([0, 1].map((n) => replica.task(`g-worker-${n}`)?.retried)).toEqual([1, 1])
  })

  it('counts several GPU failures in one distributed job as a single retry', () => {
    const replica = new Replica()
    replica.run('g', retries(1), 4)
    const lost = (n: number): Command => ({
      type: 'workload.evict',
      id: 'g',
      tasks: [`g-worker-${n}`],
      eviction: {
        cause: 'device_lost',
        reason: because('device_lost', 'Its GPU failed.'),
        then: 'fail',
      },
    })
    replica.do(lost(2), 40)
    replica.do(report('g', 'Stopped'), 50)
    replica.do(lost(3), 51)
    for (const n of [1, 2, 3]) replica.do(report('g', 'Stopped', {}, n), 50 + n)
    expect(replica.experiment('g')?.state).toBe('Queued')
    for (const n of [0, 1, 2, 3])
      expect(replica.task(`g-worker-${n}`)).toMatchObject({ retried: 1, not_before: at(60) })
  })
})

it('limits the parallel tasks of an array job, and lets them fail independently', () => {
  const replica = new Replica()
  replica.do(create('a', { array: { indices: [3, 5, 9], limit: 2 } }))
  expect([3, 5, 9].map((n) => replica.task(`a-worker-${n}`)?.array_index)).toEqual([3, 5, 9])
  expect(replica.refused(place('a', [3, 5, 9]))).toMatch(/may run 2 tasks at once/)
  replica.do(place('a', [3, 9]))
  replica.do(report('a', 'Failed', {}, 3))
  expect(replica.experiment('a')).toMatchObject({ state: 'Running', stop_requested: false })
  replica.do(place('a', [5]))
  for (const n of [5, 9]) replica.do(report('a', 'Succeeded', {}, n))
  expect(replica.experiment('a')?.state).toBe('Failed')
})

describe('preemption', () => {
  const preempt = (id: string, victim: string): Command => ({
    type: 'workload.preempt',
    id,
    victims: [{ workload: victim }],
    reason: because('preempted', 'needed'),
  })
  const high = { priority: 'high' } as const
  const low = { priority: 'low', grace_seconds: 60 } as const

  it('refuses to preempt an equal-priority, non-preemptible or recently started job', () => {
    const replica = new Replica()
    replica.do(create('p', high))
    replica.run('equal', { priority: 'high', preemptible: true })
    expect(replica.refused(preempt('p', 'equal'), 3600)).toMatch(/has high priority/)
    replica.run('firm', { priority: 'normal' })
    expect(replica.refused(preempt('p', 'firm'), 3600)).toMatch(/not preemptible/)
    replica.run('young', low)
    expect(replica.refused(preempt('p', 'young'), 600)).toMatch(/less than 10 minutes/)
    expect(replica.refused(preempt('p', 'young'), 601)).toBe('accepted')
  })

  it('requeues all tasks of a preempted job, and holds the capacity for the preempting job', () => {
    const replica = new Replica()
    replica.run('v', low, 4)
    replica.do(create('p', high, 2))
    replica.do(preempt('p', 'v'), 700)
    expect(replica.events.filter((code) => code === 'task.evicted')).toHaveLength(4)
    expect(replica.task('v-worker-0')?.evict).toMatchObject({
      cause: 'preempted',
      grace_seconds: 60,
      then: 'queue',
    })
    for (const n of [0, 1, 2, 3]) replica.do(report('v', 'Stopped', {}, n), 710)
    expect(replica.experiment('v')).toMatchObject({ state: 'Queued', preempted: [at(700)] })
    // Another job cannot take the capacity that the preemption freed.
    replica.do(create('thief', { priority: 'normal' }))
    expect(replica.refused(place('thief', [0]), 720)).toMatch(/Insufficient/)
    replica.do(place('p', [0, 1]), 720)
    expect(replica.refused(place('thief', [0]), 721)).toBe('accepted')
    expect(replica.task('v-worker-0')).not.toHaveProperty('retried')
  })
})

describe('lost attempts', () => {
  const boots = (n: number) => nodeReport(1, `b${n}`)

  it('uses up one retry when a task loses its node, unless its loss_policy is "lease"', () => {
    const replica = new Replica()
    replica.run('once')
    replica.run('again', { ...retries(1), loss_policy: { kind: 'hold' } })
    replica.run('lease', { loss_policy: { kind: 'lease', seconds: 600 } })
    for (const id of ['once', 'again', 'lease']) replica.do(lost(id))
    expect(replica.experiment('once')?.state).toBe('Failed')
    expect(replica.task('again-worker-0')).toMatchObject({ state: 'Queued', retried: 1 })
    expect(replica.task('lease-worker-0')).toMatchObject({
      state: 'Queued',
      past: [{ reason: { code: 'node_lost' } }],
    })
    expect(replica.task('lease-worker-0')?.retried).toBeUndefined()
    expect(replica.refused(lost('lease'))).toMatch(/has already ended/)
  })

  it('requeues a task on a lost node if it never started', () => {
    const replica = new Replica()
    replica.do(create('e'))
    replica.do(place('e', [0]))
    replica.do(create('begins'))
    replica.do(place('begins', [0]))
    replica.do(report('begins', 'Starting', { token_sha256: 't' }))
    expect(replica.refused(lost('begins', { unstarted: true }))).toMatch(/has started/)
    replica.do(lost('e', { unstarted: true }))
    expect(replica.task('e-worker-0')?.state).toBe('Queued')
  })

  it('waits for a rebooted node to report its tasks, and retains their outputs', () => {
    const replica = new Replica()
    const artifacts = { files: 1, bytes: 1, sha256: 'a', holders: ['node-1'] }
    replica.run('cut', retries(1))
    replica.run('done')
    replica.do(boots(2))
    expect(replica.events).toContain('node.rebooted')
    expect(replica.task('cut-worker-0')?.state).toBe('Running')
    replica.do(report('cut', 'Failed', { reason: because('host_restarted', ''), artifacts }))
    replica.do(report('done', 'Succeeded', { exit_code: 0, artifacts }))
    expect(replica.task('cut-worker-0')).toMatchObject({
      state: 'Queued',
      past: [
        {
          reason: { code: 'host_restarted', text: message('lost.host_restarted', { node: 'host-1' }) },
          artifacts,
        },
      ],
    })
    expect(replica.task('cut-worker-0')?.retried).toBeUndefined()
    expect(replica.task('done-worker-0')).toMatchObject({ state: 'Succeeded', artifacts })
  })

  it('treats a task as lost when Docker stops, even with exit code 0, and retains its outputs', () => {
    const replica = new Replica()
    const artifacts = { files: 1, bytes: 1, sha256: 'a', holders: ['node-1'] }
    const reason = because('engine_stopped', 'It was stopped.')
    const named = {
      ...reason,
      text: message('lost.engine_stopped', { node: 'host-1' }),
    }
    replica.run('again', retries(1))
    replica.run('once')
    for (const id of ['again', 'once'])
      replica.do(report(id, 'Failed', { exit_code: 0, reason, artifacts }), 60)
    expect(replica.task('again-worker-0')).toMatchObject({
      state: 'Queued',
      past: [{ reason: named, artifacts }],
    })
    expect(replica.task('again-worker-0')?.retried).toBeUndefined()
    expect(replica.task('once-worker-0')).toMatchObject({ state: 'Failed', reason: named, artifacts })
  })

  it('lets an admin mark a node as down only if it is unreachable', () => {
    const replica = new Replica()
    replica.run('e')
    const confirm: Command = { type: 'node.confirm_down', node: 'node-1' }
    expect(replica.refused(confirm)).toMatch(/still responding/)
    replica.do({ type: 'node.liveness', node: 'node-1', unreachable: true, silent_ms: 8000 })
    replica.do(confirm)
    expect(replica.experiment('e')).toMatchObject({ state: 'Failed', reason: { code: 'node_down' } })
  })
})

it('stops scheduling on a node that announces a reboot, and resumes after the reboot', () => {
  const replica = new Replica()
  replica.do(create('e'))
  replica.do({
    type: 'node.reboot_notice',
    node: 'node-1',
    reason: 'kernel',
    deadline: at(0),
    grace_seconds: null,
  })
  expect(replica.events).toContain('node.drained')
  expect(replica.refused(place('e', [0]))).toMatch(/cordoned/)
  replica.do(nodeReport(1, 'b1'))
  expect(replica.refused(place('e', [0]))).toMatch(/cordoned/)
  replica.do(nodeReport(1, 'b2'))
  expect(replica.refused(place('e', [0]))).toBe('accepted')
})

it('stops a task without a retry when it reaches idle_stop_seconds', () => {
  const replica = new Replica()
  replica.run('e', { ...retries(2), idle_stop_seconds: 900 })
  const idle = (idle_seconds: number): Command => ({
    type: 'task.idle',
    task: 'e-worker-0',
    attempt: 1,
    idle_seconds,
  })
  replica.do(idle(600))
  expect(replica.task('e-worker-0')?.evict ?? null).toBeNull()
  replica.do(idle(900))
  replica.do(report('e', 'Stopped'))
  expect(replica.experiment('e')).toMatchObject({ state: 'Stopped', reason: { code: 'idle' } })
})

describe('a task with a server', () => {
  const server = { health_path: '/health', start_seconds: 60, drain_seconds: 300 }
  const resources = { cpu: 1, memory: GiB, gpu: 0, disk: 0 }
  const roles = { worker: { replicas: 1, resources, command: ['serve'], env: {}, server } }
  const probed = (ready: boolean, attempt = 1): Command => ({
    type: 'task.server',
    task: 'e-worker-0',
    attempt,
    port: 80,
    ready,
  })

  it('records whether the server in a task is ready for requests until the attempt ends', () => {
    const replica = new Replica()
    replica.run('e', { roles, restart: 'always' })
    for (const [seconds, ready] of [true, true, false, true].entries()) replica.do(probed(ready), seconds)
    expect(replica.task('e-worker-0')?.server).toEqual({ port: 80, ready: true, since: at(0) })
    expect(replica.events.filter((code) => /^task.*ready/.test(code))).toEqual([
      'task.ready',
      'task.unready',
      'task.ready',
    ])
    expect(replica.refused(probed(false, 2))).toContain('is not running')
    replica.do(report('e', 'Failed'))
    expect(replica.task('e-worker-0')).toMatchObject({ state: 'Queued', server: null })
    expect(replica.refused(probed(true))).toContain('is not running')
  })

  it('reserves capacity for a preempting job while the preempted server finishes its requests', () => {
    const replica = new Replica()
    replica.run('e', { roles, priority: 'low' })
    replica.do(create('urgent', { priority: 'high' }, 1))
    const reason = { code: 'preempted', text: message('end.evicted') }
    replica.do({ type: 'workload.preempt', id: 'urgent', victims: [{ workload: 'e' }], reason }, 1000)
    expect(replica.experiment('urgent')?.nominated?.until).toBe(at(1000 + 300 + 10 + 300))
  })
})

describe('default leases', () => {
  function twoNodes(level = 2): Replica {
    const replica = new Replica()
    for (const n of [1, 2]) replica.do(nodeReport(n, 'b1', level))
    return replica
  }
  function addThirdNode(replica: Replica): void {
    replica.do({ type: 'joinToken.create', sha256: 'u', expires_at: '2027-01-01T00:00:00.000Z' })
    replica.do({ type: 'node.join', token_sha256: 'u', name: 'host-3', address: 'h3:1' })
    replica.do(nodeReport(3, 'b1', 2))
  }
  const leaseOf = (replica: Replica, id: string) =>
    leaseSecondsOf(replica.state, replica.task(`${id}-worker-0`) as TaskRow)

  it('waives the default lease in a cluster of two nodes, but not one that the user asked for', () => {
    const replica = twoNodes()
    replica.run('default', retries(1))
    replica.run('asked', { loss_policy: { kind: 'lease', seconds: 60 } })
    expect([leaseOf(replica, 'default'), leaseOf(replica, 'asked')]).toEqual([undefined, 60])
  })

  it('gives a task a lease only with its next attempt after a third node has joined', () => {
    const replica = twoNodes()
    replica.run('e', retries(1))
    addThirdNode(replica)
    expect(leaseOf(replica, 'e')).toBeUndefined()
    replica.do(lost('e'))
    replica.do(place('e', [0], 2))
    expect(leaseOf(replica, 'e')).toBe(600)
  })

  it('waives the default lease of a running attempt when the third node is removed', () => {
    const replica = twoNodes()
    addThirdNode(replica)
    replica.run('e', retries(1))
    expect(leaseOf(replica, 'e')).toBe(600)
    replica.do({ type: 'node.remove', node: 'node-3', force: true })
    expect(leaseOf(replica, 'e')).toBeUndefined()
  })
})

describe('an unhealthy node', () => {
  const health = (isHealthy: boolean): Command => ({
    type: 'node.health',
    node: 'node-1',
    cause: isHealthy ? null : message('health.docker_rules'),
  })

  it('gives back the tasks that it has not begun, and takes none until it is healthy', () => {
    const replica = new Replica()
    replica.run('running')
    replica.do(create('placed'))
    replica.do(place('placed', [0]))
    replica.do(health(false))
    expect(replica.task('running-worker-0')?.state).toBe('Running')
    expect(replica.task('placed-worker-0')).toMatchObject({ state: 'Queued', node: null })
    expect(replica.refused(place('placed', [0], 2))).toBe('Node host-1 is unhealthy.')
    replica.do(health(true))
    replica.do(place('placed', [0], 2))
    expect(replica.events.filter((code) => code.includes('healthy'))).toEqual([
      'node.unhealthy',
      'node.healthy',
    ])
  })

  it('uses no retry of a task that leaves it, however often that happens', () => {
    const replica = new Replica()
    replica.do(create('e'))
    for (let attempt = 1; attempt <= 8; attempt++) {
      replica.do(place('e', [0], attempt))
      replica.do(report('e', 'Failed', { attempt, reason: because('node_unhealthy', 'no Docker') }))
    }
    expect(replica.task('e-worker-0')?.state).toBe('Queued')
    expect(replica.task('e-worker-0')?.retried).toBeFalsy()
  })
})
