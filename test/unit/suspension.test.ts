import { describe, expect, it } from 'vitest'
import { usageReport } from '../../agent/api/cluster/usage.ts'
import { gpuHolder } from '../../agent/api/cluster/gpu-holders.ts'
import { lossesDue } from '../../agent/controllers/node-watch/losses.ts'
import { finish } from '../../agent/scheduler/cluster-index.ts'
import { findFallbacks } from '../../agent/scheduler/fallbacks.ts'
import { calm } from '../../agent/scheduler/surroundings.ts'
import { usageOf } from '../../agent/state/scheduling/allocations.ts'
import { isSuspended, suspensionOn } from '../../agent/state/tasks/suspended.ts'
import { parseSpec, UsageQuery, type WorkloadKind } from '../../contract/index.ts'
import { render } from '../../contract/messages/cluster.ts'
import { GiB, type HostSpec, Lab } from '../scheduler-simulation/lab.ts'
import { planner } from '../scheduler-simulation/policies.ts'

const minute = 60_000
const driver = '580.95.05'

/** One node with 100 GiB of memory, whose agent acts at once. A suspended task needs 10 GiB. */
class Cluster extends Lab {
  constructor(host: Partial<HostSpec> = {}) {
    super([
      { name: 'gpu-1', cpus: 16, memoryGib: 100, gpus: 1, model: 'L4', gpuMemoryGib: 24, driver, ...host },
    ])
    this.must({ type: 'node.suspend_test', node: 'node-1', driver, failure: null })
  }

  start(id: string, fields: object = {}, kind: WorkloadKind = 'experiment') {
    const parsed = parseSpec({
      name: id,
      command: 'train',
      resources: 'cpu=2, memory=20Gi, gpu=1',
      ...fields,
    })
    if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
    this.must({ type: 'workload.create', kind, id, spec: parsed.spec, owner: id })
    this.settle()
  }

  task = (id: string, at = 0) => this.state.tasks.get(this.state.workloads.get(id)!.tasks[at]!)!
  named = (id: string) => ({ task: this.task(id).id, attempt: this.task(id).attempt })

  idle(id: string) {
    this.start(id, {}, 'session')
    this.must({ type: 'task.suspend', task: this.task(id).id })
    this.after(1)
  }

  exit(id: string) {
    this.end(this.task(id).id)
    this.settle()
  }

  after(minutes: number) {
    this.now += minutes * minute
    this.settle()
  }

  settle() {
    for (let round = 0; round < 5; round++) {
      for (const { id, attempt, state, evict, suspension } of this.state.tasks.values()) {
        const sizes = { task: id, attempt, memory: 10 * GiB }
        if (state === 'Starting') this.begin(id)
        else if (evict && !evict.suspend) this.end(id, 'Stopped')
        else if (suspension?.phase === 'resuming') this.must({ type: 'task.restored', task: id, attempt })
        else if (suspension?.phase === 'suspending' && suspension.memory)
          this.must({ type: 'task.suspended', ...sizes })
        else if (evict) this.must({ type: 'task.reserve', ...sizes, gpu_memory: GiB, pids: [7] })
      }
      for (const command of planner(this)) this.must(command)
      for (const command of finish(findFallbacks(this.state, calm(this.now)))) this.must(command)
    }
  }
}

function preempted(host?: Partial<HostSpec>, urgent: object = {}) {
  const cluster = new Cluster(host)
  cluster.start('low', { priority: 'low', timeout: '2h' })
  if (host?.gpus === 2) cluster.start('other')
  cluster.after(60)
  cluster.start('urgent', { priority: 'high', ...urgent })
  return cluster
}

const usage = (cluster: Cluster, user: string) =>
  usageReport(cluster.state, UsageQuery.parse({ by: 'user' }), cluster.now).rows.find(
    (row) => row.user === user,
  )

describe('a preempted job', () => {
  it('uses no GPU, CPU or hours while it is suspended, and its time limit stands still', () => {
    const cluster = preempted()
    expect(usageOf(cluster.state, 'user:low')).toMatchObject({ gpu: 0, cpu: 0, memory: 10 * GiB, running: 0 })
    cluster.after(180)
    expect(usage(cluster, 'low')).toMatchObject({ gpu_hours: 1, cpu_hours: 2, suspended_gpu_hours: 3 })
    cluster.exit('urgent')
    expect(cluster.task('low')).toMatchObject({ state: 'Running', attempt: 1, suspension: null })
    expect(Date.parse(gpuHolder(cluster.state, cluster.task('low'))?.ends_at ?? '')).toBe(
      cluster.now + 60 * minute,
    )
    cluster.after(30)
    cluster.exit('low')
    expect(usage(cluster, 'low')).toMatchObject({
      attempts: 1,
      gpu_hours: 1.5,
      wasted_gpu_hours: 0,
      suspended_gpu_hours: 3,
    })
    expect(usageOf(cluster.state, 'cluster')).toMatchObject({
      gpu: 0,
      cpu: 0,
      memory: 0,
      running: 0,
      billed: 0,
    })
  })

  it('restarts on a free GPU, and its earlier run counts as wasted', () => {
    const cluster = preempted({ gpus: 2 })
    const [free] = cluster.task('other').gpus
    cluster.exit('other')
    expect(cluster.task('low')).toMatchObject({ attempt: 2, gpus: [free] })
    expect(usage(cluster, 'low')).toMatchObject({ gpu_hours: 1, wasted_gpu_hours: 1 })
  })

  it('waits for its own GPU although another is free, if its own is expected within 15 minutes', () => {
    const cluster = preempted({ gpus: 2 }, { timeout: '10m' })
    cluster.exit('other')
    expect(isSuspended(cluster.task('low'))).toBe(true)
    cluster.exit('urgent')
    expect(cluster.task('low')).toMatchObject({ attempt: 1, suspension: null })
  })

  it('is refused a placement on another GPU', () => {
    const cluster = preempted({ gpus: 2 }, { timeout: '10m' })
    const { gpus } = cluster.task('other')
    cluster.exit('other')
    const placements = [{ ...cluster.named('low'), node: 'node-1', runtime: 'docker' as const, gpus }]
    expect(cluster.propose({ type: 'workload.place', id: 'low', placements })).toBe('conflict')
  })

  it('is requeued at once if the preemptor needs all memory', () => {
    const cluster = preempted({}, { resources: 'cpu=2, memory=95Gi, gpu=1' })
    expect(cluster.task('urgent').state).toBe('Running')
    expect(render(cluster.task('low').past![0]!.reason!.text)).toContain('10 GiB of memory to spare')
  })

  it('does not resume beyond its quota of GPU hours', () => {
    const cluster = preempted()
    cluster.must({ type: 'quota.put', subject: 'cluster', change: { limits: { gpu_hours_month: 0.5 } } })
    cluster.exit('urgent')
    expect(isSuspended(cluster.task('low'))).toBe(true)
  })

  it('resumes on a share of a GPU, and needs no memory beyond what it holds', () => {
    const cluster = new Cluster({ shared: true, memoryGib: 14 })
    cluster.start('low', { priority: 'low', resources: 'cpu=1, memory=4Gi, gpu.share=16Gi' })
    cluster.after(11)
    cluster.start('urgent', { priority: 'high', resources: 'cpu=1, memory=2Gi, gpu.share=16Gi' })
    cluster.start('filler', { resources: 'cpu=1, memory=2Gi' })
    expect(isSuspended(cluster.task('low'))).toBe(true)
    cluster.exit('urgent')
    expect(cluster.task('low')).toMatchObject({ attempt: 1, suspension: null })
  })

  it("does not keep its array's other tasks from a free GPU", () => {
    const cluster = new Cluster({ gpus: 2 })
    cluster.start('other')
    cluster.start('low', { priority: 'low', array: '0-1' })
    cluster.after(11)
    cluster.start('urgent', { priority: 'high' })
    cluster.exit('other')
    expect([isSuspended(cluster.task('low')), cluster.task('low', 1).state]).toEqual([true, 'Running'])
    cluster.exit('urgent')
    expect(cluster.task('low')).toMatchObject({ attempt: 1, suspension: null })
  })

  it.each([
    ['has two GPUs', { resources: 'cpu=2, memory=20Gi, gpu=2' }],
    [
      'has peers',
      { resources: undefined, roles: { worker: { replicas: 2, resources: 'cpu=2, memory=20Gi, gpu=1' } } },
    ],
  ])('is requeued if it %s', (_, fields) => {
    const cluster = new Cluster({ gpus: 2 })
    cluster.start('low', { priority: 'low', ...fields })
    cluster.after(11)
    cluster.start('urgent', { priority: 'high' })
    expect(cluster.task('low').state).toBe('Queued')
  })

  it('is requeued without a retry if its node reboots', () => {
    const cluster = preempted()
    const reason = { code: 'host_restarted', text: { key: 'lost.host_restarted' } }
    cluster.must({ type: 'task.report', ...cluster.named('low'), node: 'node-1', state: 'Failed', reason })
    expect(cluster.task('low')).toMatchObject({
      state: 'Queued',
      suspension: null,
      reason: { code: 'preempted' },
    })
  })
})

describe('an idle session', () => {
  it('resumes only when it is woken, and stops after a day', () => {
    const cluster = new Cluster()
    cluster.idle('ana')
    cluster.after(23 * 60)
    expect(isSuspended(cluster.task('ana'))).toBe(true)
    cluster.must({ type: 'task.wake', ...cluster.named('ana') })
    cluster.settle()
    expect(cluster.task('ana')).toMatchObject({ attempt: 1, suspension: null })
    cluster.must({ type: 'task.suspend', task: cluster.task('ana').id })
    cluster.after(0)
    cluster.after(24 * 60)
    expect(cluster.task('ana').state).toBe('Stopped')
  })

  it('leaves its GPU to new work only if no other is free', () => {
    const cluster = new Cluster({ gpus: 2 })
    cluster.idle('ana')
    cluster.start('first')
    cluster.start('second')
    expect(cluster.task('second').gpus).toEqual(cluster.task('ana').gpus)
  })

  it('waits for its GPU although another is free, until its user asks for a restart', () => {
    const cluster = new Cluster({ gpus: 2 })
    cluster.idle('ana')
    cluster.start('first')
    cluster.start('second')
    cluster.exit('first')
    cluster.must({ type: 'task.wake', ...cluster.named('ana') })
    cluster.after(30 * 60)
    expect(isSuspended(cluster.task('ana'))).toBe(true)
    cluster.must({ type: 'task.wake', ...cluster.named('ana'), restart: true })
    cluster.settle()
    expect(cluster.task('ana')).toMatchObject({ state: 'Running', attempt: 2 })
  })

  it('preempts a low job on its GPU when it is woken', () => {
    const cluster = new Cluster()
    cluster.idle('ana')
    cluster.start('low', { priority: 'low' })
    cluster.after(11)
    cluster.must({ type: 'task.wake', ...cluster.named('ana') })
    cluster.settle()
    expect([cluster.task('ana').suspension, isSuspended(cluster.task('low'))]).toEqual([null, true])
  })

  it('is stopped for a pending job that needs memory, the oldest first', () => {
    const cluster = new Cluster()
    for (const id of ['ana', 'ben', 'chen']) cluster.idle(id)
    cluster.start('large', { resources: 'cpu=2, memory=85Gi' })
    const states = ['ana', 'ben', 'chen', 'large'].map((id) => cluster.task(id).state)
    expect(states).toEqual(['Stopped', 'Stopped', 'Running', 'Running'])
  })

  it('is not stopped for a job that waits for something else', () => {
    const cluster = new Cluster()
    cluster.idle('ana')
    cluster.start('first')
    cluster.start('second', { resources: 'cpu=2, memory=75Gi, gpu=1' })
    expect(isSuspended(cluster.task('ana'))).toBe(true)
  })

  it('is stopped as soon as its node is drained', () => {
    const cluster = new Cluster()
    cluster.idle('ana')
    cluster.must({
      type: 'node.drain',
      node: 'node-1',
      reason: '',
      deadline: '2030-01-01T00:00:00.000Z',
      grace_seconds: null,
      power_off: false,
    })
    cluster.settle()
    expect(cluster.task('ana').state).toBe('Stopped')
  })

  it('can be stopped while its node is unreachable', () => {
    const cluster = new Cluster()
    cluster.idle('ana')
    const liveness = new Map([['node-1', { liveness: 'unreachable', silent_ms: 9000, usage: null } as const]])
    const losses = () => lossesDue(cluster.state, liveness, () => 0)
    expect(losses()).toEqual([])
    cluster.must({ type: 'workload.stop', id: 'ana' })
    for (const command of losses()) cluster.must(command)
    expect(cluster.task('ana').state).toBe('Stopped')
  })
})

it('suspends nothing on a node whose driver is old, new or has failed the test, or if the setting is off', () => {
  const codeOf = ({ state }: Cluster) => suspensionOn(state, state.nodes.get('node-1')!)?.code
  const failed = new Cluster()
  const off = new Cluster()
  failed.must({ type: 'node.suspend_test', node: 'node-1', driver, failure: 'CUDA error 801' })
  off.must({ type: 'cluster.configure', name: 'suspend', value: 'off', text: 'off' })
  const clusters = [new Cluster({ driver: '570.1' }), new Cluster({ driver: '590.1' }), failed, off]
  expect(clusters.map(codeOf)).toEqual(['old_driver', 'untested', 'failed', 'off'])
  for (const cluster of clusters) {
    cluster.start('ana', {}, 'session')
    expect(cluster.propose({ type: 'task.suspend', task: cluster.task('ana').id })).toBe('conflict')
  }
})
