import { describe, expect, it } from 'vitest'
import { reasonView } from '../../contract/messages/cluster.ts'
import { cluster, day, hour, type Replica } from '../cluster/testing/replica.ts'
import { finish } from './cluster-index.ts'
import { explainSteps } from './explain.ts'
import { plan } from './plan.ts'
import { calm } from './surroundings.ts'
import { begin, pass, passAndTell } from './testing/pass.ts'

const reasonOf = ({ state }: Replica, id: string) => reasonView(state.workloads.get(id)?.reason)

/** Starts one job per entry, each with one GPU and a time limit of two days. */
function running(replica: Replica, owners: Record<string, string>, team?: string): void {
  for (const [id, owner] of Object.entries(owners)) {
    replica.submit(id, { gpu: 1, owner, timeout_seconds: (2 * day) / 1000, ...(team && { team }) })
    pass(replica)
    begin(replica, id)
  }
}

describe('capacity held for aged jobs', () => {
  /** Ana's job is first in the queue after `waited` ms. An hour later, her usage is higher than Bob's. */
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

  it("schedules a light user's new job before a heavy user's job that has waited only two hours", () => {
    expect(passAndTell(overtaken(hour))).toEqual(['small'])
  })

  it('holds capacity for a job that has waited over 12 hours, until it starts', () => {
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

  it('lets a higher-priority job overtake a long-waiting job, which stays next in line', () => {
    const replica = overtaken(13 * hour)
    replica.submit('urgent', { gpu: 1, owner: 'bob', priority: 'high' })
    expect(passAndTell(replica)).toEqual(['urgent'])
    expect(reasonOf(replica, 'large')?.code).toBe('next_in_line')
  })
})

describe('aging order', () => {
  const newcomers = (replica: Replica) => {
    for (const owner of ['bob', 'cid', 'dan']) replica.submit(`of-${owner}`, { gpu: 1, owner })
  }

  it('starts the second-oldest job when a quota blocks the oldest', () => {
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

  it('does not count the run time of a retried job as waiting time', () => {
    const replica = cluster([1])
    replica.submit('again', { gpu: 1, retries: { limit: 1, backoff_seconds: 0, max_backoff_seconds: 0 } })
    replica.run('again', 'node-1', ['GPU-1-0'])
    replica.end('again', 3 * day, 'Failed')
    newcomers(replica)
    expect(pass(replica).placed).toEqual(['of-bob'])
  })

  it('resets the waiting time of an array job when one of its tasks starts', () => {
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

describe('quota held for aged jobs', () => {
  const team = 'vision'

  /** The team uses one GPU of its quota of two. Ana's job waits for both, and then Bob requests one. */
  function halfUsed(waited: number): Replica {
    const replica = cluster([8])
    replica.do({ type: 'quota.put', subject: 'team:vision', change: { limits: { gpu: 2 } } })
    running(replica, { long: 'ana' }, team)
    replica.submit('large', { gpu: 2, team })
    replica.now += waited
    replica.submit('small', { gpu: 1, owner: 'bob', team })
    return replica
  }

  it('lets a small job use the remaining quota if a larger job has waited only an hour', () => {
    expect(passAndTell(halfUsed(hour))).toEqual(['small'])
  })

  it("reserves a team's remaining quota for a job that has waited over 12 hours", () => {
    const replica = halfUsed(13 * hour)
    expect(passAndTell(replica)).toEqual([])
    expect(reasonOf(replica, 'small')?.message).toMatch(
      /^The remaining quota of team vision is held for .*, which has waited a long time\. With a time limit/,
    )
    replica.end('long', hour)
    expect(passAndTell(replica)).toEqual(['large'])
  })

  it('starts short, CPU-only and non-team jobs while team GPU quota is held for an older job', () => {
    const replica = halfUsed(13 * hour)
    replica.submit('brief', { gpu: 1, owner: 'cid', team, timeout_seconds: 3600 })
    replica.submit('plain', { team })
    replica.submit('theirs', { gpu: 1, owner: 'eve' })
    expect(passAndTell(replica).toSorted()).toEqual(['brief', 'plain', 'theirs'])
  })

  it("reserves no team quota for a pending job that exceeds its owner's personal quota", () => {
    for (const limits of [{ gpu: 1 }, { gpu: 2 }, { gpu_hours_month: 1 }]) {
      const replica = halfUsed(13 * hour)
      replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits } })
      expect(passAndTell(replica)).toEqual(['small'])
    }
  })

  it('keeps quota reserved for the oldest pending job when newer jobs have also waited long', () => {
    const replica = halfUsed(13 * hour)
    passAndTell(replica)
    replica.now += 30 * hour
    expect(passAndTell(replica)).toEqual([])
    expect(reasonOf(replica, 'large')?.code).toBe('next_in_line')
  })

  it('suggests a shorter time limit when the remaining quota is reserved for an older job', () => {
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

  it('reserves only as much team quota as a long-pending job needs', () => {
    const replica = cluster([8])
    replica.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 6 } } })
    replica.submit('long', { gpu: 4 })
    pass(replica)
    replica.submit('large', { gpu: 5 })
    replica.now += 13 * hour
    for (const id of ['one', 'two']) replica.submit(id, { gpu: 1 })
    expect(passAndTell(replica)).toEqual(['one'])
  })

  it('reserves no quota for a pending job whose only suitable node is unreachable', () => {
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

  it('reserves quota for a long-pending job even if a newer job could start on another node', () => {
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
