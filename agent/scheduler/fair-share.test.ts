import { describe, expect, it } from 'vitest'
import { cluster, hour, type Replica } from '../cluster/testing/replica.ts'
import { pass } from './testing/pass.ts'

/** Returns a cluster with two free GPUs. The given user has used one for an hour. */
function after(used: { owner: string; team?: string }): Replica {
  const replica = cluster([2])
  replica.do({ type: 'team.put', name: 'vision', change: {} })
  replica.submit('before', { gpu: 1, ...used })
  replica.run('before', 'node-1', ['GPU-1-0'])
  replica.end('before', hour)
  return replica
}

describe('fair share without a team', () => {
  it("schedules a team's job before a personal job if the team has used less", () => {
    const replica = after({ owner: 'bob' })
    replica.submit('alone', { gpu: 2, owner: 'bob' })
    replica.submit('of-team', { gpu: 2, owner: 'ana', team: 'vision' })
    expect(pass(replica).placed).toEqual(['of-team'])
  })

  it("schedules a personal job before a team's job if the team has used more", () => {
    const replica = after({ owner: 'eve', team: 'vision' })
    replica.submit('of-team', { gpu: 2, owner: 'ana', team: 'vision' })
    replica.now += 1000
    replica.submit('alone', { gpu: 2, owner: 'bob' })
    expect(pass(replica).placed).toEqual(['alone'])
  })

  it("counts a user's team jobs towards their personal fair share", () => {
    const replica = after({ owner: 'eve', team: 'vision' })
    replica.do({ type: 'team.put', name: 'bio', change: {} })
    replica.submit('alone', { gpu: 2, owner: 'eve' })
    replica.submit('of-team', { gpu: 2, owner: 'ana', team: 'bio' })
    expect(pass(replica).placed).toEqual(['of-team'])
  })
})
