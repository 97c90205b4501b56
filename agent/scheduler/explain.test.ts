import { describe, expect, it } from 'vitest'
import { cluster, hour, type Replica, submission } from '../cluster/testing/replica.ts'
import { finish } from './cluster-index.ts'
import { explainSteps } from './explain.ts'
import { checkFeasible } from './feasible.ts'
import { calm } from './surroundings.ts'
import { because } from '../cluster/testing/reasons.ts'

const why = ({ state, now }: Replica, id: string) => finish(explainSteps(state, calm(now), id))

/** host-1 is busy for three hours, and `pinned` waits for it; host-2 is free, and a team's from so many hours on. */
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

describe('beside a reservation', () => {
  it('nobody is promised its node', () => {
    expect(why(reservedIn(2), 'pinned').help).toEqual([])
  })

  it('the time limit that helps ends before it', () => {
    expect(why(reservedIn(2), 'any').help).toEqual([expect.stringContaining('at most 1h 59m')])
  })

  it('it is named with its node, and who waits for a full one is not', () => {
    const { reason, nodes } = why(reservedIn(2), 'any')
    expect(reason?.message).toBe(
      'The free capacity is held for reservation course. With a time limit, this job could be backfilled.',
    )
    expect(nodes[1]).toMatchObject({
      fits: false,
      reasons: [{ message: 'reserved (course) from 2026-03-10 02:00:00 UTC' }],
    })
  })

  it('no time limit is advised once it has begun', () => {
    const { reason, help } = why(reservedIn(0), 'any')
    expect([reason?.message, ...help]).toEqual(['The free capacity is held for reservation course.'])
  })

  it('people of its team are told how to use it', () => {
    const replica = reservedIn(0)
    replica.do({ type: 'team.put', name: 'vision', change: {} })
    replica.do({ type: 'team.member', team: 'vision', user: 'admin', role: 'member' })
    replica.submit('own', { gpu: 1, owner: 'admin' })
    expect(why(replica, 'own').help).toEqual(['As a job of team vision, it would start now: `--team vision`'])
  })
})

it('to uncordon is advised only of a node that has room', () => {
  const replica = cluster([1])
  replica.submit('first', { gpu: 1 })
  replica.run('first', 'node-1', ['GPU-1-0'])
  replica.do({ type: 'node.cordon', node: 'node-1', reason: '' })
  replica.submit('second', { gpu: 1 })
  expect(why(replica, 'second').help).toEqual([])
  replica.end('first', hour)
  expect(why(replica, 'second').help).toEqual([expect.stringContaining('node uncordon host-1')])
})

it('what a lowered quota never admits is not told to wait for others', () => {
  const replica = cluster([1])
  replica.submit('large', { cpu: 4 })
  replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { cpu: 2 } } })
  expect(why(replica, 'large').help).toEqual([expect.stringContaining('This job alone exceeds the quota')])
})

describe('that work will give way', () => {
  /** `low` has just begun on the only GPU of host-1; that of host-2 is taken for good. */
  function besideLow(): Replica {
    const replica = cluster([1, 1])
    replica.submit('low', { gpu: 1, priority: 'low', owner: 'bob' })
    replica.run('low', 'node-1', ['GPU-1-0'])
    replica.submit('other', { gpu: 1, owner: 'bob' })
    replica.run('other', 'node-2', ['GPU-2-0'])
    replica.now += 60_000
    return replica
  }
  const on = (host: string) => [{ attribute: 'node', operator: '=' as const, values: [host] }]
  const said = (replica: Replica, id: string) =>
    why(replica, id).help.filter((one) => /can be preempted/.test(one))

  it('is told only to whom its place is of use', () => {
    const replica = besideLow()
    replica.submit('here', { gpu: 1, constraints: on('host-1') })
    replica.submit('there', { gpu: 1, constraints: on('host-2') })
    expect(said(replica, 'here')).toEqual([expect.stringMatching(/Lower-priority .* in 9m 0s at the latest/)])
    expect(said(replica, 'there')).toEqual([])
  })

  it('is not told to who waits for a quota', () => {
    const replica = besideLow()
    replica.submit('second', { gpu: 1, owner: 'bob' })
    replica.do({ type: 'quota.put', subject: 'user:bob', change: { limits: { gpu: 2 } } })
    expect(said(replica, 'second')).toEqual([])
  })

  it('is told of borrowed GPUs too', () => {
    const replica = besideLow()
    replica.do({ type: 'quota.put', subject: 'user:ana', change: { guaranteed_gpu: 1 } })
    replica.submit('there', { gpu: 1, constraints: on('host-2') })
    expect(said(replica, 'there')).toEqual([expect.stringContaining('Jobs on borrowed GPUs')])
  })
})

it('what waits for a node that was renamed is told that waiting does not help', () => {
  const replica = cluster([1])
  replica.submit('pinned', { constraints: [{ attribute: 'node', operator: '=', values: ['host-1'] }] })
  replica.do({ type: 'node.rename', node: 'node-1', name: 'gpu-1' })
  expect(why(replica, 'pinned').reason?.message).toBe(
    'Unschedulable on the current nodes (gpu-1: does not meet node = host-1).',
  )
})

it('what stands behind a gang is not expected to start in the room that is kept for it', () => {
  const replica = cluster([2])
  replica.submit('first', { gpu: 1, timeout_seconds: 3600 })
  replica.run('first', 'node-1', ['GPU-1-0'])
  replica.submit('whole', { gpu: 2, timeout_seconds: 3600 })
  replica.now += 1000
  replica.submit('small', { gpu: 1 })
  const { expected_start } = why(replica, 'small')
  expect(Date.parse(expected_start?.at ?? '') - replica.now).toBeGreaterThan(1.9 * hour)
})

describe('GPUs that are out of the pool', () => {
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

  it.each(['driver_silent', 'gpu_needs_reset', 'gpu_failed'])('are waited for while it is %s', (code) => {
    const replica = withFault(code)
    submit(replica)
    expect(why(replica, 'a').reason?.message).toContain('0 allocatable (2 faulty: it is not well)')
  })

  it('are named in the refusal when they are lost', () => {
    expect(() => submit(withFault('gpu_lost'))).toThrow(/Unschedulable: .*2 faulty: it is not well/)
  })
})

it('who holds a share of a GPU is said to hold that part of it', () => {
  const replica = cluster([1], { shared: true })
  const resources = { cpu: 1, memory: 1024 ** 3, gpu: 1, disk: 0 }
  const gpu = { share: 10 * 1024 ** 3 }
  replica.submit('part', { roles: { worker: { replicas: 1, resources, gpu, command: ['true'], env: {} } } })
  replica.run('part', 'node-1', ['GPU-1-0'])
  replica.submit('whole', { gpu: 1 })
  expect(why(replica, 'whole').nodes[0]?.holders).toMatchObject([{ workload: 'part', whole_gpus: 0.25 }])
})
