import { expect, test } from 'vitest'
import { ProblemError } from '../../../contract/index.ts'
import type { Command, TaskReport } from '../../state/commands.ts'
import { ReportBatcher } from './report-batcher.ts'

const report = (task: string): TaskReport => ({
  type: 'task.report',
  task,
  attempt: 1,
  node: 'node-1',
  state: 'Running',
})

/**
 * Fakes the Raft log: it rejects the report `late`, any entry that contains `half`, and everything without a leader.
 */
function log() {
  const entries: Command[] = []
  const fake = { entries, leader: true, batcher: undefined as unknown as ReportBatcher }
  const propose = (command: Command) => {
    if (!fake.leader) return Promise.reject(new ProblemError('no_leader'))
    entries.push(command)
    const all = command.type === 'task.reports' ? command.reports : [command as TaskReport]
    const bad = all.find(({ task }) => task === 'half')
    if (bad) return Promise.reject(new ProblemError('conflict'))
    if (command.type === 'task.reports')
      return Promise.resolve(all.map(({ task }) => (task === 'late' ? 'stale_attempt' : null)))
    return Promise.resolve(null)
  }
  fake.batcher = new ReportBatcher({ self: { node: 'node-1', member: 1 }, propose: propose as never })
  return fake
}
const codes = async (all: Promise<void>[]) =>
  (await Promise.allSettled(all)).map((one) =>
    one.status === 'fulfilled' ? null : (one.reason as ProblemError).code,
  )

test('a node sends the first task status update immediately, and batches later ones', async () => {
  const { batcher, entries } = log()
  const all = ['a', 'b', 'late', 'c'].map((task) => batcher.propose(report(task)))
  expect(entries).toEqual([report('a')])
  expect(await codes(all)).toEqual([null, null, 'stale_attempt', null])
  expect(entries).toEqual([report('a'), { type: 'task.reports', reports: ['b', 'late', 'c'].map(report) }])
})

test('a node resends task status updates individually when their batch is rejected', async () => {
  const { batcher, entries } = log()
  expect(await codes(['a', 'b', 'half', 'c'].map((task) => batcher.propose(report(task))))).toEqual([
    null,
    null,
    'conflict',
    null,
  ])
  expect(entries.slice(2)).toEqual(['b', 'half', 'c'].map(report))
})

test('batched task status updates all fail when there is no leader, and can be retried', async () => {
  const fake = log()
  fake.leader = false
  const all = ['a', 'b', 'c'].map((task) => fake.batcher.propose(report(task)))
  expect(await codes(all)).toEqual(['no_leader', 'no_leader', 'no_leader'])
  fake.leader = true
  await fake.batcher.propose(report('b'))
  expect(fake.entries).toEqual([report('b')])
})
