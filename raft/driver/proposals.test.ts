import { beforeEach, expect, test } from 'vitest'
import { Proposals, type ProposalHost } from './proposals.ts'
import { decodeCommand } from './sessions.ts'

let now: number
let proposals: Proposals
let forwarded: Uint8Array[]
let appended: Uint8Array[]
let leader: number

/** Sets up a follower of member 2 with a client session. Each forwarded message holds one command. */
beforeEach(async () => {
  now = 0
  forwarded = []
  appended = []
  leader = 2
  const host: ProposalHost = {
    id: 1,
    leader: () => leader,
    append: (command) => {
      appended.push(command)
      return 'appended'
    },
    forward: (command) => forwarded.push(command),
  }
  const env = {
    now: () => now,
    random: () => 0.5,
    after: () => () => {},
    defer: () => {},
  }
  proposals = new Proposals(host, env, { retryMs: 100, maxBytes: 1000 })
  const first = proposals.propose(Buffer.from('first'), 1000)
  const register = decodeCommand(forwarded[0] as Uint8Array)
  if (register.kind !== 'register') throw new Error('it begins with its registration')
  proposals.onOutcome({ kind: 'registered', nonce: register.nonce, client: 1 })
  proposals.onOutcome({ kind: 'result', client: 1, seq: 1, answer: { index: 2, result: new Uint8Array(0) } })
  await first
})

/** Proposes a command with a one-second timeout, and tracks its outcome. */
function propose(): { code: string | undefined } {
  const outcome: { code: string | undefined } = { code: undefined }
  proposals.propose(Buffer.from('x'), 1000).then(
    () => (outcome.code = 'done'),
    (e: { code: string }) => (outcome.code = e.code),
  )
  return outcome
}

/** Delivers a rejection of a forwarded message, by default the last one. */
function refuse(how: { certain: boolean; busy: boolean }, number = forwarded.length): void {
  const command = forwarded[number - 1] as Uint8Array
  proposals.onRefused({
    type: 'proposeRefused',
    from: 2,
    to: 1,
    term: 0,
    number,
    commands: [command],
    ...how,
  })
}

async function timeOut(): Promise<void> {
  now += 1000
  proposals.tick()
  await Promise.resolve()
}

const certain = { certain: true, busy: false }

test('reports "no_leader" when no leader accepted a Raft command', async () => {
  const outcome = propose()
  refuse(certain)
  leader = 0
  await timeOut()
  expect(outcome.code).toBe('no_leader')
})

test('reports "timeout" when a rejected Raft command may still have run', async () => {
  const outcome = propose()
  refuse({ certain: false, busy: false })
  await timeOut()
  expect(outcome.code).toBe('timeout')
})

test('ignores a late rejection of the first attempt after a Raft command is retried', async () => {
  const outcome = propose()
  const message = forwarded.length
  refuse(certain)
  now += 20
  proposals.tick()
  expect(forwarded.length).toBe(message + 1)
  refuse({ certain: true, busy: true }, message)
  await timeOut()
  expect(outcome.code).toBe('timeout')
})

test('ignores a late rejection of a command that is already in the local Raft log', async () => {
  const outcome = propose()
  refuse(certain)
  leader = 1
  proposals.onLeader()
  expect(appended.length).toBe(1)
  refuse({ certain: true, busy: true })
  await timeOut()
  expect(outcome.code).toBe('timeout')
})

test('reports "timeout" if a Raft command gets no reply and its retry is rejected', async () => {
  const outcome = propose()
  now += 200
  proposals.tick()
  refuse({ certain: true, busy: true })
  await timeOut()
  expect(outcome.code).toBe('timeout')
})

test('a Raft command fails immediately when the leader reports that it is overloaded', async () => {
  const outcome = propose()
  refuse({ certain: true, busy: true })
  await Promise.resolve()
  expect(outcome.code).toBe('busy')
})
