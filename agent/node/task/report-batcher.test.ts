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

/** Answers as the log would: `late` is refused, `half` makes its whole entry refused, and nothing is taken without a leader. */
function log() {
  const entries: Command[] = []
  const here = { entries, leader: true, together: undefined as unknown as ReportBatcher }
  const propose = (command: Command) => {
    if (!here.leader) return Promise.reject(new ProblemError('no_leader'))
    entries.push(command)
    const all = command.type === 'task.reports' ? command.reports : [command as TaskReport]
    const bad = all.find(({ task }) => task === 'half')
    if (bad) return Promise.reject(new ProblemError('conflict'))
    if (command.type === 'task.reports')
      return Promise.resolve(all.map(({ task }) => (task === 'late' ? 'stale_attempt' : null)))
    return Promise.resolve(null)
  }
  here.together = new ReportBatcher({ self: { node: 'node-1', member: 1 }, propose: propose as never })
  return here
}
const codes = async (all: Promise<void>[]) =>
  (await Promise.allSettled(all)).map((one) =>
    one.status === 'fulfilled' ? null : (one.reason as ProblemError).code,
  )

test('the first report goes at once, the others soon after it in one entry, each with its own answer', async () => {
  const { together, entries } = log()
  const all = ['a', 'b', 'late', 'c'].map((task) => together.propose(report(task)))
  expect(entries).toEqual([report('a')])
  expect(await codes(all)).toEqual([null, null, 'stale_attempt', null])
  expect(entries).toEqual([report('a'), { type: 'task.reports', reports: ['b', 'late', 'c'].map(report) }])
})

test('where one makes the entry refused, the others are told all the same', async () => {
  const { together, entries } = log()
  expect(await codes(['a', 'b', 'half', 'c'].map((task) => together.propose(report(task))))).toEqual([
    null,
    null,
    'conflict',
    null,
  ])
  expect(entries.slice(2)).toEqual(['b', 'half', 'c'].map(report))
})

test('without a leader each hears so once, and may try again', async () => {
  const here = log()
  here.leader = false
  const all = ['a', 'b', 'c'].map((task) => here.together.propose(report(task)))
  expect(await codes(all)).toEqual(['no_leader', 'no_leader', 'no_leader'])
  here.leader = true
  await here.together.propose(report('b'))
  expect(here.entries).toEqual([report('b')])
})
