import { expect, it } from 'vitest'
import { message, render } from '../../contract/messages/cluster.ts'
import { cluster, submission } from '../cluster/testing/replica.ts'
import { plan } from '../scheduler/plan.ts'
import { calm } from '../scheduler/surroundings.ts'
import { apply } from './apply.ts'
import type { Command } from './commands.ts'

it('stores translation keys instead of English text in cluster state, events and audit records', () => {
  const replica = cluster([1])
  const results: ReturnType<typeof apply>[] = []
  let { state, index } = replica
  const run = (command: Command) => {
    const actor = { kind: 'user', name: 'admin', role: 'admin', teams: {} } as const
    const origin = { address: '10.0.0.1', request: 'r-1' }
    const result = apply(state, ++index, { v: 1, at: replica.at, actor, command, origin })
    state = result.state
    results.push(result)
  }
  const schedule = () => {
    const { commands, wait } = plan(state, calm(replica.now))
    for (const command of commands) run(command)
    for (const { workload: id, reason } of wait) run({ type: 'workload.wait', id, reason })
  }

  const retries = { limit: 1, backoff_seconds: 5, max_backoff_seconds: 5 }
  for (const id of ['a', 'b']) run(submission(id, { gpu: 1, retries }))
  schedule()
  const reason = { code: 'exit_code', text: message('exit.not_found') }
  run({ type: 'task.report', task: 'a-worker-0', attempt: 1, node: 'node-1', state: 'Failed', reason })
  run({ type: 'quota.put', subject: 'cluster', change: { limits: { gpu: 0 } } })
  schedule()
  run({ type: 'workload.stop', id: 'b' })
  run({ type: 'workload.stop', id: 'refused' })
  run({ type: 'node.cordon', node: 'node-1', reason: 'a note' })

  // Keys, codes and names have no spaces. Only text from a user has them.
  const spaced = new Set<string>()
  JSON.stringify(
    results.map(({ state, events, audit }) => ({ state, events, audit })),
    (_, value: unknown) => (typeof value === 'string' && value.includes(' ') && spaced.add(value), value),
  )
  expect([...spaced]).toEqual(['a note'])

  const rendered = results.flatMap(({ events, audit }) =>
    [...events, ...audit].flatMap(({ text }) => (text ? render(text) : [])),
  )
  expect(rendered).toEqual(
    expect.arrayContaining([
      'b is pending: Insufficient capacity (host-1: 1 GPU requested, 0 free).',
      'a is pending: Exited with code 127 (command not found). Retrying in 5s (1 of 1).',
      'Refused: not found',
      'admin cordoned host-1: a note',
    ]),
  )
})
