import { describe, expect, it } from 'vitest'
import { reasonView } from '../../contract/messages/cluster.ts'
import { cluster, day, hour, type Replica } from '../cluster/testing/replica.ts'
import { finish } from './cluster-index.ts'
import { explainSteps } from './explain.ts'
import { plan } from './plan.ts'
import { calm } from './surroundings.ts'
import { begin, pass, passAndTell } from './testing/pass.ts'

const reasonOf = ({ state }: Replica, id: string) => reasonView(state.workloads.get(id)?.reason)

/** Each on a GPU, for two days at most. */
function running(replica: Replica, owners: Record<string, string>, team?: string): void {
  for (const [id, owner] of Object.entries(owners)) {
    replica.submit(id, { gpu: 1, owner, timeout_seconds: (2 * day) / 1000, ...(team && { team }) })
    pass(replica)
    begin(replica, id)
  }
}

describe('room that is kept', () => {
  /** Ana is first after so long, but not an hour later: by then she has had more than Bob. */
  function overtaken(waited: number): Replica {
    const replica = cluster([2])
    running(replica, { long: 'eve', other: 'eve' })
    replica.submit('large', { gpu: 2 })
    replica.submit('small', { gpu: 1, owner: 'bob' })
    replica.end('other', waited)
    replica.submit('brief', { gpu: 1, timeout_seconds: 3600 })
    expect(passAndTell(replica)).toEqual(['brief'])
    begin(replica, 'brief')
    replica.end('brief', hour)
    return replica
  }

  it('goes to whoever has had less by now', () => {
    expect(passAndTell(overtaken(hour))).toEqual(['small'])
  })

  it('stays kept for what has waited half a day, until it starts', () => {
    const replica = overtaken(13 * hour)
    expect(passAndTell(replica)).toEqual([])
    expect(reasonOf(replica, 'large')).toMatchObject({
      code: 'next_in_line',
      message: 'Next in line after a long wait. Insufficient capacity (host-1: 2 GPUs requested, 1 free).',
    })
    expect(plan(replica.state, calm(replica.now))).toMatchObject({ commands: [], wait: [] })
    replica.end('long', hour)
    expect(passAndTell(replica)).toEqual(['large'])
  })

  it('is not kept from a higher class, which does not cost it its place', () => {
    const replica = overtaken(13 * hour)
    replica.submit('urgent', { gpu: 1, owner: 'bob', priority: 'high' })
    expect(passAndTell(replica)).toEqual(['urgent'])
    expect(reasonOf(replica, 'large')?.code).toBe('next_in_line')
  })
})

describe('who has waited longest', () => {
  const newcomers = (replica: Replica) => {
    for (const owner of ['bob', 'cid', 'dan']) replica.submit(`of-${owner}`, { gpu: 1, owner })
  }

  it('lets the next go first where it cannot start anyway', () => {
    const replica = cluster([1])
    running(replica, { before: 'ana' })
    replica.submit('stuck', { gpu: 1, owner: 'eve' })
    replica.do({ type: 'quota.put', subject: 'user:eve', change: { limits: { gpu: 0 } } })
    replica.now += hour
    replica.submit('old', { gpu: 1 })
    replica.end('before', 13 * hour)
    newcomers(replica)
    expect(pass(replica).placed).toEqual(['old'])
  })

  it('is not what ran all that time and is tried again', () => {
    const replica = cluster([1])
    replica.submit('again', { gpu: 1, retries: { limit: 1, backoff_seconds: 0, max_backoff_seconds: 0 } })
    replica.run('again', 'node-1', ['GPU-1-0'])
    replica.end('again', 3 * day, 'Failed')
    newcomers(replica)
    expect(pass(replica).placed).toEqual(['of-bob'])
  })

  it('is no array whose tasks start one after the other', () => {
    const replica = cluster([1])
    replica.submit('sweep', { gpu: 1, replicas: 3, array: { indices: [0, 1, 2] } })
    replica.now += day
    pass(replica)
    begin(replica, 'sweep')
    replica.end('sweep', hour)
    newcomers(replica)
    expect(pass(replica).placed).toEqual(['of-bob'])
  })
})

describe('a quota', () => {
  const team = 'vision'

  /** The team may have two GPUs and has one; Ana waits for both, and Bob comes for the other. */
  function halfUsed(waited: number): Replica {
    const replica = cluster([8])
    replica.do({ type: 'quota.put', subject: 'team:vision', change: { limits: { gpu: 2 } } })
    running(replica, { long: 'ana' }, team)
    replica.submit('large', { gpu: 2, team })
    replica.now += waited
    replica.submit('small', { gpu: 1, owner: 'bob', team })
    return replica
  }

  it('is used by whatever fits into it', () => {
    expect(passAndTell(halfUsed(hour))).toEqual(['small'])
  })

  it('is kept for what has waited half a day', () => {
    const replica = halfUsed(13 * hour)
    expect(passAndTell(replica)).toEqual([])
    expect(reasonOf(replica, 'small')?.message).toMatch(
      /^The remaining quota of team vision is held for .*, which has waited a long time\. With a time limit/,
    )
    replica.end('long', hour)
    expect(passAndTell(replica)).toEqual(['large'])
  })

  it('is not kept from what is gone in time, needs no GPU, or does not count to it', () => {
    const replica = halfUsed(13 * hour)
    replica.submit('brief', { gpu: 1, owner: 'cid', team, timeout_seconds: 3600 })
    replica.submit('plain', { team })
    replica.submit('theirs', { gpu: 1, owner: 'eve' })
    expect(passAndTell(replica).toSorted()).toEqual(['brief', 'plain', 'theirs'])
  })

  it('is not kept for what its owner may not have anyway', () => {
    for (const limits of [{ gpu: 1 }, { gpu: 2 }, { gpu_hours_month: 1 }]) {
      const replica = halfUsed(13 * hour)
      replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits } })
      expect(passAndTell(replica)).toEqual(['small'])
    }
  })

  it('stays kept when those behind have waited about as long', () => {
    const replica = halfUsed(13 * hour)
    passAndTell(replica)
    replica.now += 30 * hour
    expect(passAndTell(replica)).toEqual([])
    expect(reasonOf(replica, 'large')?.code).toBe('next_in_line')
  })

  it('is explained with the time limit that would help, and no start is foretold', () => {
    const { state, now } = halfUsed(13 * hour)
    expect(finish(explainSteps(state, calm(now), 'small'))).toMatchObject({
      reason: { code: 'quota_kept' },
      expected_start: null,
      help: [
        expect.stringMatching(/^With a time limit of at most/),
        expect.stringMatching(/raise the quota/),
      ],
    })
  })

  it('is not kept beyond what will be needed', () => {
    const replica = cluster([8])
    replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 6 } } })
    replica.submit('long', { gpu: 4 })
    pass(replica)
    replica.submit('large', { gpu: 5 })
    replica.now += 13 * hour
    for (const id of ['one', 'two']) replica.submit(id, { gpu: 1 })
    expect(passAndTell(replica)).toEqual(['one'])
  })

  it('is not kept for what has no node just now', () => {
    const replica = cluster([1, 1, 2])
    replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 2 } } })
    replica.submit('long', { gpu: 1 })
    replica.run('long', 'node-1', ['GPU-1-0'])
    replica.submit('large', { gpu: 2 })
    replica.now += 13 * hour
    replica.submit('small', { gpu: 1 })
    expect(pass(replica).placed).toEqual([])
    const liveness = (node: string) => (node === 'node-3' ? 'unreachable' : 'ready')
    expect(pass(replica, { liveness }).placed).toEqual(['small'])
  })

  it('is kept along with room, although others would find room elsewhere', () => {
    const replica = cluster([2, 1])
    replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 2 } } })
    replica.submit('theirs', { gpu: 1, owner: 'eve' })
    replica.run('theirs', 'node-1', ['GPU-1-0'])
    replica.submit('large', { gpu: 2 })
    replica.now += 13 * hour
    replica.submit('small', { gpu: 1 })
    expect(passAndTell(replica)).toEqual([])
  })
})
