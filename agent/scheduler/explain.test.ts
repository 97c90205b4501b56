import { describe, expect, it } from 'vitest'
import { cluster, hour, type Replica } from '../cluster/testing/replica.ts'
import { finish } from './cluster-index.ts'
import { explainSteps } from './explain.ts'
import { calm } from './surroundings.ts'

const why = ({ state, now }: Replica, id: string) => finish(explainSteps(state, calm(now), id))

/** host-1 is busy for three hours, and `pinned` waits for it; host-2 is free, and a team's from so many hours on. */
function reservedIn(hours: number): Replica {
  const replica = cluster([1, 1])
  const at = (later: number) => new Date(replica.now + later * hour).toISOString()
  replica.do({
    type: 'reservation.create', id: 'r', name: 'course', holders: ['team:vision'], nodes: ['node-2'], gpus: null,
    starts_at: at(hours), ends_at: at(8), over_running: false,
  }) // prettier-ignore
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
      'the free room is kept for the reservation course; with a time limit it could run until then',
    )
    expect(nodes[1]).toMatchObject({
      fits: false,
      reasons: [{ message: 'reserved (course) from 2026-03-10 02:00:00 UTC' }],
    })
  })

  it('no time limit is advised once it has begun', () => {
    const { reason, help } = why(reservedIn(0), 'any')
    expect([reason?.message, ...help]).toEqual(['the free room is kept for the reservation course'])
  })

  it('people of its team are told how to use it', () => {
    const replica = reservedIn(0)
    replica.do({ type: 'team.put', name: 'vision', change: {} })
    replica.do({ type: 'team.member', team: 'vision', user: 'admin', rank: 'member' })
    replica.submit('own', { gpu: 1, owner: 'admin' })
    expect(why(replica, 'own').help).toEqual([
      'as work of the team vision it would start now: `--team vision`',
    ])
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
  expect(why(replica, 'large').help).toEqual([expect.stringContaining('it alone is over the quota')])
})
