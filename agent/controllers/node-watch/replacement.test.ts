import { describe, expect, it } from 'vitest'
import { cluster, GiB, hour, type Replica } from '../../cluster/testing/replica.ts'
import { ClusterIndex, finish } from '../../scheduler/cluster-index.ts'
import { plan, planSteps } from '../../scheduler/plan.ts'
import { calm } from '../../scheduler/surroundings.ts'
import type { Command } from '../../state/commands.ts'
import { volumeOf } from '../../state/volumes/queries.ts'
import { awaitsReplacement, lossesDue } from './losses.ts'

type Spec = Parameters<Replica['submit']>[1]
let replica: Replica

function setUp(gpus: number[]): void {
  replica = cluster(gpus)
  replica.do({ type: 'user.create', name: 'ana', role: 'member', password_hash: 'x' })
  const content = { team: null, description: '', spec: { size: GiB } }
  replica.do({ type: 'resource.put', kind: 'volume', id: 'ana/data', version: 1, ...content })
}

/** Starts a job with one task on each GPU. `2-0` is the first GPU of node-2. */
function run(id: string, gpus: string[], spec: Spec = {}): void {
  replica.submit(id, { gpu: 1, replicas: gpus.length, loss_policy: { kind: 'lease', seconds: 30 }, ...spec })
  const tasks = replica.state.workloads.get(id)?.tasks ?? []
  replica.place(
    id,
    gpus.map((gpu, at) => [tasks[at] ?? '', `node-${gpu[0]}`, spec.gpu === 0 ? [] : [`GPU-${gpu}`]]),
  )
  for (const task of tasks.slice(0, gpus.length))
    replica.report(task, 'Running', { started_at: replica.at, token_sha256: task })
}

/** Returns the leader's decisions after node-1 has been cut off for an hour. */
function decisions(): Command[] {
  const { state } = replica
  const table = new Map([['node-1', { liveness: 'unreachable', silent_ms: hour, usage: null } as const]])
  const losses = lossesDue(state, table, () => Infinity)
  const replaceable = losses.filter((lost) => awaitsReplacement(state, lost))
  const liveness = (node: string) => table.get(node)?.liveness ?? 'ready'
  const surroundings = { ...calm(replica.now), liveness, replaceable }
  // The leader reuses its index, so a pass must leave no trace in it.
  const index = ClusterIndex.of(state)
  finish(planSteps(index, state, surroundings))
  const { commands } = finish(planSteps(index, state, surroundings))
  expect(commands).toEqual(plan(state, surroundings).commands)
  return [...losses.filter((lost) => !replaceable.includes(lost)), ...commands]
}

const lead = () => decisions().forEach((command) => replica.do(command))
const resume = (id: string) =>
  replica.refusal({ type: 'task.resume', task: `${id}-worker-0`, attempt: 1, seconds: 1 })
const tasksOf = (id: string) =>
  replica.state.workloads.get(id)?.tasks.map((name) => {
    const task = replica.state.tasks.get(name)
    return task?.node ? `${task.evict ? 'Evicted' : task.state} ${task.attempt} ${task.node}` : 'Pending'
  })

describe('an attempt on an unreachable node', () => {
  it.for([{ kind: 'lease', seconds: 30 }, { kind: 'replace-now' }] as const)(
    'continues under $kind if it has the only GPU, although another job is pending',
    (loss_policy) => {
      setUp([1, 0, 0])
      run('job', ['1-0'], { loss_policy })
      replica.submit('next', { gpu: 1 })
      lead()
      expect(resume('job')).toBe('')
      expect(tasksOf('job')).toEqual(['Running 1 node-1'])
    },
  )

  it('retains its result if it ended while no node could replace it', () => {
    setUp([1, 0, 0])
    run('job', ['1-0'])
    lead()
    replica.end('job', hour)
    expect(tasksOf('job')).toEqual(['Succeeded 1 node-1'])
  })

  it('is replaced on the first GPU that becomes free, and then cannot be resumed', () => {
    setUp([1, 1, 0])
    replica.submit('next', { gpu: 1 })
    run('job', ['1-0'])
    run('other', ['2-0'])
    lead()
    replica.end('other', hour)
    lead()
    expect(tasksOf('job')).toEqual(['Starting 2 node-2'])
    expect(resume('job')).toContain('stale_attempt')
  })

  it.for([
    ['it was resumed', () => resume('job')],
    ['the other GPU was taken', () => run('other', ['2-0'])],
  ] as const)('stays if %s before the replacement was committed', ([, interfere]) => {
    setUp([1, 1, 0])
    run('job', ['1-0'])
    const late = decisions()
    interfere()
    expect(late.map((command) => replica.refusal(command))).toEqual([expect.stringContaining('conflict')])
    expect(tasksOf('job')).toEqual(['Running 1 node-1'])
  })

  it('ends without a replacement when its job is stopped', () => {
    setUp([1, 0, 0])
    run('job', ['1-0'])
    replica.do({ type: 'workload.stop', id: 'job' })
    lead()
    expect(tasksOf('job')).toEqual(['Stopped 1 node-1'])
  })

  it('is replaced independently of the other tasks of its array', () => {
    setUp([2, 1, 0])
    run('job', ['1-0', '1-1'], { replicas: 1, array: { indices: [0, 1, 2], limit: 2 } })
    lead()
    expect(tasksOf('job')?.toSorted()).toEqual(['Pending', 'Running 1 node-1', 'Starting 2 node-2'])
  })

  it.for([false, true])(
    'can be resumed until a job that it preempts has stopped (resumed: %s)',
    (resumed) => {
      setUp([1, 1, 0])
      run('job', ['1-0'])
      run('low', ['2-0'], { priority: 'low', preemptible: true })
      replica.now += hour
      lead()
      expect([tasksOf('job'), tasksOf('low')]).toEqual([['Running 1 node-1'], ['Evicted 1 node-2']])
      expect(decisions()).toEqual([])
      replica.end('low', 1000, 'Stopped')
      if (resumed) resume('job')
      else lead()
      expect(tasksOf('job')).toEqual([resumed ? 'Running 1 node-1' : 'Starting 2 node-2'])
      expect(replica.state.workloads.get('job')?.nominated).toBeNull()
    },
  )
})

describe('a gang with a paused task', () => {
  it('continues as a whole if it fits nowhere else', () => {
    setUp([1, 1, 0])
    run('gang', ['1-0', '2-0'])
    replica.submit('next', { gpu: 1 })
    lead()
    expect(resume('gang')).toBe('')
    expect(tasksOf('gang')).toEqual(['Running 1 node-1', 'Running 1 node-2'])
  })

  it('has its new GPUs held while its other tasks are stopping', () => {
    setUp([1, 1, 1])
    run('gang', ['1-0', '2-0'])
    replica.submit('urgent', { gpu: 1, priority: 'high' })
    lead()
    expect(tasksOf('gang')).toEqual(['Pending', 'Evicted 1 node-2'])
    expect(resume('gang')).toContain('stale_attempt')
    replica.report('gang-worker-1', 'Stopped')
    lead()
    expect(tasksOf('gang')?.toSorted()).toEqual(['Starting 2 node-2', 'Starting 2 node-3'])
  })

  it('is not starved by smaller jobs', () => {
    setUp([2, 2, 0])
    run('gang', ['1-0', '1-1'])
    run('other', ['2-0'], { timeout_seconds: 3600 })
    replica.submit('small', { gpu: 1 })
    lead()
    replica.end('other', hour)
    lead()
    expect(tasksOf('gang')).toEqual(['Starting 2 node-2', 'Starting 2 node-2'])
  })
})

describe('a volume that paused tasks mount', () => {
  const mounts = (read_only = false) => ({ volumes: [{ name: 'data', target: '/data', read_only }] })
  const status = () => volumeOf(replica.state, 'ana/data')?.status

  it('stays while one of its tasks fits nowhere else', () => {
    setUp([1, 0, 0])
    run('editor', ['1'], { ...mounts(), gpu: 0 })
    run('job', ['1-0'], mounts())
    replica.submit('next', mounts())
    lead()
    expect(status()).toMatchObject({ node: 'node-1', fenced: false, generation: 1 })
    expect([resume('job'), resume('editor')]).toEqual(['', ''])
  })

  it('moves with all its tasks in one entry', () => {
    setUp([1, 0, 1])
    run('editor', ['1'], { ...mounts(), gpu: 0 })
    run('job', ['1-0'], mounts(true))
    expect(decisions()).toHaveLength(1)
    lead()
    expect([tasksOf('job'), tasksOf('editor')]).toEqual([['Starting 2 node-3'], ['Starting 2 node-3']])
    expect(status()).toMatchObject({ node: 'node-3', generation: 2 })
  })

  it('stays with all its tasks if one of them has no lease', () => {
    setUp([1, 1, 0])
    run('held', ['1'], { ...mounts(), gpu: 0, loss_policy: { kind: 'hold' } })
    run('job', ['1-0'], mounts())
    expect(decisions()).toEqual([])
  })

  it('moves with a reader only after its node has had time to sync it', () => {
    setUp([1, 1, 0])
    run('writer', ['1-0'], mounts())
    replica.end('writer', 1000)
    run('job', ['1-0'], mounts(true))
    replica.do({ type: 'node.liveness', node: 'node-1', unreachable: true, silent_ms: 0 })
    expect(decisions()).toEqual([])
    replica.now += hour
    lead()
    expect(tasksOf('job')).toEqual(['Starting 2 node-2'])
  })
})
