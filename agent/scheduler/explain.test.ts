import { describe, expect, it } from 'vitest'
import { cluster, hour, type Replica, submission } from '../cluster/testing/replica.ts'
import { finish } from './cluster-index.ts'
import { explainSteps } from './explain.ts'
import { checkFeasible } from './feasible.ts'
import { calm } from './surroundings.ts'
import { because } from '../cluster/testing/reasons.ts'

const explain = ({ state, now }: Replica, id: string) => finish(explainSteps(state, calm(now), id))

/**
 * host-1 is busy for three hours, and `pinned` waits for it. host-2 is free, but its reservation starts in `hours`.
 */
function reservedIn(hours: number): Replica {
  const replica = cluster([1, 1])
  const at = (later: number) => new Date(replica.now + later * hour).toISOString()
  replica.do({
    type: 'reservation.create',
    id: 'r',
    name: 'course',
    holders: ['team:vision'],
    nodes: ['node-2'],
    gpus: null,
    starts_at: at(hours),
    ends_at: at(8),
    over_running: false,
  })
  replica.submit('long', { gpu: 1, timeout_seconds: 3 * 3600 })
  replica.run('long', 'node-1', ['GPU-1-0'])
  replica.submit('pinned', {
    gpu: 1,
    constraints: [{ attribute: 'node', operator: '=', values: ['host-1'] }],
  })
  replica.now += 1000
  replica.submit('any', { gpu: 1 })
  return replica
}

describe('explanations with a reservation', () => {
  it('omits reserved nodes from the suggestions for getting a pending job started', () => {
    expect(explain(reservedIn(2), 'pinned').help).toEqual([])
  })

  it('suggests a shorter time limit so that a pending job ends before a node reservation starts', () => {
    expect(explain(reservedIn(2), 'any').help).toEqual([expect.stringContaining('at most 1h 57m')])
  })

  it("names the node reservation that blocks a job in the job's scheduling explanation", () => {
    const { reason, nodes } = explain(reservedIn(2), 'any')
    expect(reason?.message).toBe(
      'The free capacity is held for reservation course. With a time limit, this job could be backfilled.',
    )
    expect(nodes[1]).toMatchObject({
      fits: false,
      reasons: [{ message: 'reserved (course) from 2026-03-10 02:00:00 UTC' }],
    })
  })

  it('does not suggest a shorter time limit for a job blocked by an active node reservation', () => {
    const { reason, help } = explain(reservedIn(0), 'any')
    expect([reason?.message, ...help]).toEqual(['The free capacity is held for reservation course.'])
  })

  it("suggests submitting with --team when a job is blocked by a reservation of the user's team", () => {
    const replica = reservedIn(0)
    replica.do({ type: 'team.put', name: 'vision', change: {} })
    replica.do({ type: 'team.member', team: 'vision', user: 'admin', role: 'member' })
    replica.submit('own', { gpu: 1, owner: 'admin' })
    expect(explain(replica, 'own').help).toEqual([
      'As a job of team vision, it would start now: `--team vision`',
    ])
  })
})

it('suggests uncordoning a node only if it has free capacity', () => {
  const replica = cluster([1])
  replica.submit('first', { gpu: 1 })
  replica.run('first', 'node-1', ['GPU-1-0'])
  replica.do({ type: 'node.cordon', node: 'node-1', reason: '' })
  replica.submit('second', { gpu: 1 })
  expect(explain(replica, 'second').help).toEqual([])
  replica.end('first', hour)
  expect(explain(replica, 'second').help).toEqual([expect.stringContaining('node uncordon host-1')])
})

it("explains that a job is pending because its quota was lowered below the job's request", () => {
  const replica = cluster([1])
  replica.submit('large', { cpu: 4 })
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { cpu: 2 } } })
  expect(explain(replica, 'large').help).toEqual([
    expect.stringContaining('This job alone exceeds the quota'),
  ])
})

describe('preemption hints', () => {
  /** `low` has just started on the only GPU of host-1. A job without a time limit uses the GPU of host-2. */
  function withLowPriorityJob(): Replica {
    const replica = cluster([1, 1])
    replica.submit('low', { gpu: 1, priority: 'low', owner: 'bob' })
    replica.run('low', 'node-1', ['GPU-1-0'])
    replica.submit('other', { gpu: 1, owner: 'bob' })
    replica.run('other', 'node-2', ['GPU-2-0'])
    replica.now += 60_000
    return replica
  }
  const on = (host: string) => [{ attribute: 'node', operator: '=' as const, values: [host] }]
  const preemptionHints = (replica: Replica, id: string) =>
    explain(replica, id).help.filter((one) => /can be preempted/.test(one))

  it("mentions upcoming preemption in a pending job's hints only if it could use the freed GPU", () => {
    const replica = withLowPriorityJob()
    replica.submit('here', { gpu: 1, constraints: on('host-1') })
    replica.submit('there', { gpu: 1, constraints: on('host-2') })
    expect(preemptionHints(replica, 'here')).toEqual([
      expect.stringMatching(/Lower-priority .* in 9m 0s at the latest/),
    ])
    expect(preemptionHints(replica, 'there')).toEqual([])
  })

  it('omits preemption from the scheduling hints of a job that is blocked by its quota', () => {
    const replica = withLowPriorityJob()
    replica.submit('second', { gpu: 1, owner: 'bob' })
    replica.do({ type: 'quota.put', subject: 'user:bob', change: { limits: { gpu: 2 } } })
    expect(preemptionHints(replica, 'second')).toEqual([])
  })

  it('explains that jobs using GPUs above their guaranteed quota can be preempted', () => {
    const replica = withLowPriorityJob()
    replica.do({ type: 'quota.put', subject: 'user:ana', change: { guaranteed_gpu: 1 } })
    replica.submit('there', { gpu: 1, constraints: on('host-2') })
    expect(preemptionHints(replica, 'there')).toEqual([expect.stringContaining('Jobs on borrowed GPUs')])
  })
})

it('reports a job as unschedulable after its required node is renamed', () => {
  const replica = cluster([1])
  replica.submit('pinned', { constraints: [{ attribute: 'node', operator: '=', values: ['host-1'] }] })
  replica.do({ type: 'node.rename', node: 'node-1', name: 'gpu-1' })
  expect(explain(replica, 'pinned').reason?.message).toBe(
    'Unschedulable on the current nodes (gpu-1: does not meet node = host-1).',
  )
})

it('predicts that a small job starts after the large job ahead of it finishes', () => {
  const replica = cluster([2])
  replica.submit('first', { gpu: 1, timeout_seconds: 3600 })
  replica.run('first', 'node-1', ['GPU-1-0'])
  replica.submit('whole', { gpu: 2, timeout_seconds: 3600 })
  replica.now += 1000
  replica.submit('small', { gpu: 1 })
  const { expected_start } = explain(replica, 'small')
  expect(Date.parse(expected_start?.at ?? '') - replica.now).toBeGreaterThan(1.9 * hour)
})

describe('faulty GPUs', () => {
  function withFault(code: string): Replica {
    const replica = cluster([2])
    const { address, inventory, allocatable } = replica.state.nodes.get('node-1') ?? {}
    if (!address || !inventory || !allocatable) throw new Error('expected a node that has reported')
    const gpus = inventory.gpus.map((gpu) => ({ ...gpu, fault: because(code, 'it is not well') }))
    replica.do({
      type: 'node.report',
      node: 'node-1',
      address,
      inventory: { ...inventory, gpus },
      allocatable,
      gpus: [],
    })
    return replica
  }
  function submit(replica: Replica): void {
    const command = submission('a', { gpu: 2 })
    if (command.type === 'workload.create') checkFeasible(replica.state, command.spec, 'ana', Date.now())
    replica.do(command)
  }

  it.each(['driver_silent', 'gpu_needs_reset', 'gpu_failed'])(
    'queues a job whose GPUs have the temporary fault %s',
    (code) => {
      const replica = withFault(code)
      submit(replica)
      expect(explain(replica, 'a').reason?.message).toContain('0 allocatable (2 unusable: it is not well)')
    },
  )

  it('rejects a job that needs GPUs that their node no longer detects, and names the fault', () => {
    expect(() => submit(withFault('gpu_lost'))).toThrow(/Unschedulable: .*2 unusable: it is not well/)
  })
})

it('shows a job on a shared GPU as using a fraction of that GPU', () => {
  const replica = cluster([1], { shared: true })
  const resources = { cpu: 1, memory: 1024 ** 3, gpu: 1, disk: 0 }
  const gpu = { share: 10 * 1024 ** 3 }
  replica.submit('part', { roles: { worker: { replicas: 1, resources, gpu, command: ['true'], env: {} } } })
  replica.run('part', 'node-1', ['GPU-1-0'])
  replica.submit('whole', { gpu: 1 })
  expect(explain(replica, 'whole').nodes[0]?.holders).toMatchObject([{ workload: 'part', whole_gpus: 0.25 }])
})
