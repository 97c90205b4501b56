import { expect, it } from 'vitest'
import type { RaftDriver, Status } from '../../raft/index.ts'
import type { Peers } from '../cluster-interface/cluster.ts'
import { Member } from './member.ts'
import type { ClusterStateMachine } from './state-machine.ts'

const nodes = [1, 2, 3, 4, 5].map((member) => ({ id: `node-${member}`, member, name: `gpu-${member}` }))

/** Creates a member whose Raft never responds. `lead` sets the leader; `timeouts` records each call's timeout. */
function member(voters: number[]) {
  let now = 0
  let notify: (status: Status) => void = () => {}
  const timeouts: (number | undefined)[] = []
  const status = (leader: number) => ({ role: 'follower', leader, conf: { voters } }) as unknown as Status
  let last = status(0)
  const wait = (timeoutMs: number | undefined) => {
    timeouts.push(timeoutMs)
    return new Promise(() => {})
  }
  const raft = {
    status: () => last,
    onChange: (f: typeof notify) => (notify = f),
    propose: (_data: Uint8Array, o?: { timeoutMs?: number }) => wait(o?.timeoutMs),
    barrier: (o?: { timeoutMs?: number }) => wait(o?.timeoutMs),
  }
  const follower = new Member(
    1,
    raft as unknown as RaftDriver,
    { state: { nodes } } as unknown as ClusterStateMachine,
    { liveness: () => new Map([['node-3', { answers: true }]]) } as unknown as Peers,
    () => now,
  )
  const lead = (leader: number) => notify((last = status(leader)))
  return { follower, timeouts, lead, pass: (ms: number) => (now += ms) }
}

const command = { type: 'token.delete', sha256: 's' } as const
const system = { kind: 'system' } as const

it('requests fail at once with no_leader only after 5 s without a leader', async () => {
  const { follower, timeouts, lead, pass } = member([1, 2, 3, 4, 5])
  pass(4_900)
  void follower.propose(command, system)
  void follower.barrier()
  expect(timeouts).toEqual([5_000, 5_000])
  lead(2)
  pass(60_000)
  void follower.propose(command, system)
  void follower.barrier()
  expect(timeouts.slice(2)).toEqual([10_000, 5_000])
  lead(0)
  pass(5_000)
  for (const refused of [follower.propose(command, system), follower.barrier()])
    await expect(refused).rejects.toMatchObject({
      code: 'no_leader',
      message:
        'The cluster has had no leader for 5s, because gpu-2, gpu-4, gpu-5 are unreachable. Changes and new logins need a leader: 3 of the 5 voters must be able to reach each other.',
    })
  expect(timeouts).toHaveLength(4)
  // A call with an explicit timeout still waits.
  void follower.propose(command, system, { timeoutMs: 60_000 })
  expect(timeouts.at(-1)).toBe(60_000)
})
