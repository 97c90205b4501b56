import { describe, expect, it } from 'vitest'
import { cluster, hour, type Replica } from '../cluster/testing/replica.ts'
import { pass } from './testing/pass.ts'

/** Two GPUs, both free; somebody had one for an hour. */
function after(used: { owner: string; team?: string }): Replica {
  const replica = cluster([2])
  replica.do({ type: 'team.put', name: 'vision', change: {} })
  replica.submit('before', { gpu: 1, ...used })
  replica.run('before', 'node-1', ['GPU-1-0'])
  replica.end('before', hour)
  return replica
}

describe('work that names no team', () => {
  it('waits behind a team that had less than its owner', () => {
    const replica = after({ owner: 'bob' })
    replica.submit('alone', { gpu: 2, owner: 'bob' })
    replica.submit('of-team', { gpu: 2, owner: 'ana', team: 'vision' })
    expect(pass(replica).placed).toEqual(['of-team'])
  })

  it('goes before a team that had more', () => {
    const replica = after({ owner: 'eve', team: 'vision' })
    replica.submit('of-team', { gpu: 2, owner: 'ana', team: 'vision' })
    replica.now += 1000
    replica.submit('alone', { gpu: 2, owner: 'bob' })
    expect(pass(replica).placed).toEqual(['alone'])
  })

  it('does not make its owner forget what they had in a team', () => {
    const replica = after({ owner: 'eve', team: 'vision' })
    replica.do({ type: 'team.put', name: 'bio', change: {} })
    replica.submit('alone', { gpu: 2, owner: 'eve' })
    replica.submit('of-team', { gpu: 2, owner: 'ana', team: 'bio' })
    expect(pass(replica).placed).toEqual(['of-team'])
  })
})
