import { isFinal, jsonBytes, limits, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../state/commands.ts'
import {
  type ChildRow,
  childrenOf,
  childState,
  hasResult,
  isFlow,
  wholeFamily,
} from '../../state/workloads/flows.ts'
import { activeFlow, addChild, restoreChild } from '../../state/workloads/children.ts'
import type { Ending, WorkloadRow } from '../../state/state.ts'
import { trailOf } from '../../state/users/token-trail.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import { checkActive } from '../../state/workloads/limits.ts'
import { checkNotExpired } from '../../state/deletion/retention.ts'
import { stateEvent, tasksOf, workloadEvent } from '../../state/workloads/status.ts'
import { checkVersion } from '../../state/core/versions.ts'
import type { FlowCommand } from './commands.ts'
import { checkSaved } from '../../state/tasks/unsaved.ts'
import { checkNotHandedOver } from '../../../contract/workload/own-name.ts'
import { After } from '../../../contract/workload/after.ts'
import { awaitJobs } from '../../state/workloads/after.ts'
import { withQuotaTeam } from '../../state/quotas/quota-team.ts'
import { projectMark } from '../../state/workloads/projects.ts'

export const flowRules: Rules<FlowCommand> = {
  'workload.retry': retry,
  'flow.update': update,
  'flow.record': record,
  'flow.suggest': suggest,
}

function record(tx: Transaction, { id, parent, child, spec, end }: CommandOf<'flow.record'>): void {
  const { owner, stop_requested } = activeFlow(tx, parent)
  if (stop_requested && end.state === 'Failed') return
  // Refused children take memory too.
  if (end.state === 'Failed') checkActive(tx.state, owner, { workloads: 0, tasks: 0, bytes: 0 })
  const times = { created_at: tx.at, started_at: tx.at, finished_at: tx.at }
  const row = { id, name: spec.name, owner, spec, stop_requested: false, tasks: [], ...times, ...end }
  const project = projectMark(tx.state, { owner, spec, parent })
  finish(tx, { kind: 'experiment', ...row, ...project, ...addChild(tx, parent, child, spec.team) }, end)
}

function finish(tx: Transaction, row: Omit<WorkloadRow, 'resource_version'>, end: Ending): void {
  const ended = { ...row, ...end, finished_at: tx.at }
  tx.put('workloads', row.id, ended)
  stateEvent(tx, ended, end.state)
}

function update(tx: Transaction, command: CommandOf<'flow.update'>): void {
  const row = activeFlow(tx, command.id)
  const { id, if_version, progress = row.flow.progress, reason = row.reason, changes = [], end } = command
  checkVersion(id, row.resource_version, if_version)
  for (const { id: childId, ...change } of changes) {
    const one = tx.getOrThrow('workloads', childId, 'workload')
    if (one.child) tx.put('workloads', childId, { ...one, child: { ...one.child, ...change } })
  }
  const next = { ...row, reason, flow: { ...row.flow, progress } }
  if (!end) return tx.put('workloads', id, next)
  if (childrenOf(tx.state, id).some(({ state }) => !isFinal(state)))
    throw new ProblemError('conflict', `${row.name} still has active children.`)
  finish(tx, next, end)
}

function suggest(tx: Transaction, { id, suggestion }: CommandOf<'flow.suggest'>): void {
  const row = activeFlow(tx, id)
  if (suggestion.number > (row.flow.suggestion?.number ?? -1))
    tx.put('workloads', id, { ...row, flow: { ...row.flow, suggestion } })
}

/** Whether a retry keeps a child. If no trial had a result, the pruned ones were compared with faulty ones. */
function isKept({ spec: { sweep }, reason }: WorkloadRow, one: ChildRow): boolean {
  if (!sweep) return childState(one) === 'Succeeded'
  if (!one.child.parameters || reason?.code === 'no_result') return false
  return hasResult(sweep, one) || !!one.child.pruned
}

/** Reopens a pipeline or a sweep. */
function retry(tx: Transaction, { id, flow, code, sweep }: CommandOf<'workload.retry'>): void {
  const row = tx.getOrThrow('workloads', id, 'experiment')
  if (row.trashed) throw new ProblemError('not_found', `Experiment ${id} not found.`)
  checkNotHandedOver(row)
  if (!isFlow(row) || (row.state !== 'Failed' && row.state !== 'Stopped'))
    throw new ProblemError('conflict', `Cannot retry ${row.name}: its state is ${row.state}.`, {
      hint: 'Only a failed or stopped pipeline or sweep can be retried. To start again from the beginning, use `submarine experiment rerun`.',
    })
  const { children } = row.flow
  const kept = childrenOf(tx.state, id).filter((one) => isKept(row, one))
  if (children + flow.progress.total - (sweep ? kept.length - 1 : 0) > limits.children)
    throw new ProblemError('conflict', `${row.name} has been retried too often.`, {
      hint: 'Use `submarine experiment rerun`.',
    })
  for (const one of wholeFamily(tx.state, row))
    if (!one.child?.replaced)
      for (const task of tasksOf(tx, one)) checkSaved(task, 'a retry would repeat finished work')
  // Later steps read the outputs of earlier ones. Trials do not.
  for (const one of wholeFamily(tx.state, row))
    if (one.state === 'Succeeded' && !sweep) checkNotExpired(tx.state, one, 'outputs')
  checkActive(tx.state, row.owner, { workloads: 1, tasks: 0, bytes: jsonBytes(flow) })
  for (const one of childrenOf(tx.state, id))
    if (!isKept(row, one)) tx.put('workloads', one.id, { ...one, child: { ...one.child, replaced: true } })
  const reopened = { state: 'Running', reason: null, stop_requested: false, finished_at: null } as const
  // A session's document may hide a request for other secrets, which its owner's retry must not grant.
  const { from_session: _, ...unlimited } = row
  const isByAdmin = tx.actor.startsWith('user:') && tx.actor !== `user:${row.owner}`
  // A corrected document may wait for other jobs, or for none.
  const after = After.safeParse(flow.document.after).data ?? (row.spec.after && [])
  tx.put('workloads', id, {
    ...withQuotaTeam(tx.state, flow.by_session ? row : unlimited),
    ...reopened,
    ...(row.parent && row.child && { child: restoreChild(tx, row.parent, row.child) }),
    ...(after && { awaits_jobs: after.length > 0 }),
    ...trailOf(tx, isByAdmin ? row.via : []),
    spec: { ...row.spec, ...(code && { code }), ...(sweep && { sweep }), ...(after && { after }) },
    flow: { ...flow, children },
  })
  workloadEvent(tx, row, 'retried', message('flow.retried', { who: tx.who, name: row.name }))
  awaitJobs(tx, { id })
}
