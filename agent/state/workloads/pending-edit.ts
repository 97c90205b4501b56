import { hash } from 'node:crypto'
import { holdsResources, isFinal, ProblemError } from '../../../contract/index.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import type { CommandOf, Results } from '../commands.ts'
import type { State, WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import type { Workload } from './queries.ts'
import { hasProcesses } from '../scheduling/allocations.ts'
import { changeSpec } from './changes.ts'
import { checkExtension } from './extension.ts'
import { waits, workloadFor } from '../tasks/gangs.ts'
import { whyNoGpuFits } from '../scheduling/gpu-fit.ts'
import { updatePosition } from '../scheduling/queue-position.ts'
import { tasksOf, workloadEvent } from './status.ts'
import { edit } from './rules.ts'

/** Identifies what an edit was checked against. The row's version would also change with each pending reason. */
export const editBaseOf = ({ owner, spec }: WorkloadRow): string =>
  hash('sha256', JSON.stringify([owner, spec]))

/** Throws ProblemError `conflict` unless a job is pending, or is an array with pending tasks. */
export function checkEditable(state: State, row: WorkloadRow): void {
  const { id, name, kind, flow, spec } = row
  const refuse = (why: string, hint: string) =>
    new ProblemError('conflict', `Cannot change the request of ${name}: ${why}.`, { hint })
  const retry = `run \`submarine experiment retry ${id}\` with the same options`
  if (kind !== 'experiment') throw refuse(`it is a ${kind}, not a job`, 'Stop it, and start it again.')
  if (flow)
    throw refuse(`it is a ${spec.type}`, `Edit a pending job from \`submarine experiment children ${id}\`.`)
  if (row.state === 'Succeeded') throw refuse('it has succeeded', 'Use `submarine experiment rerun`.')
  if (row.stop_requested || isFinal(row.state))
    throw refuse('it has ended or is stopping', `To continue it, ${retry}.`)
  const tasks = row.tasks.flatMap((task) => state.tasks.get(task) ?? [])
  if (!tasks.some(waits) || (!spec.array && tasks.some((task) => holdsResources(task.state))))
    throw refuse(
      'it has already started',
      `For more time, use \`submarine experiment extend\`. Otherwise stop it, and ${retry}.`,
    )
}

/** Updates the notes of a workload, and the request of a pending job. */
export function editWorkload(tx: Transaction, command: CommandOf<'workload.edit'>): Results['workload.edit'] {
  edit(tx, command)
  const { id, request } = command
  if (!request) return null
  const row = tx.getOrThrow('workloads', id, 'experiment')
  checkEditable(tx.state, row)
  if (request.base !== editBaseOf(row))
    throw new ProblemError('conflict', `${row.name} has just been changed.`, { hint: 'Try again.' })
  const before = workloadFor(tx, { workload: id })
  const isRunning = tasksOf(tx, row).some(hasProcesses)
  changeSpec(tx, id, request.spec)
  checkGpusFit(tx, id)
  // The queue's default time limit may have changed since the submission.
  if (workloadFor(tx, { workload: id }).queue === before.queue) restoreDefaultLimit(tx, row)
  if (isRunning) checkRunningTasks(tx, before, command.while_pending)
  const position = updatePosition(tx, before)
  workloadEvent(
    tx,
    row,
    'edited',
    message('workload.request_edited', { who: tx.who, name: row.name, position }),
  )
  return position
}

/** Refuses an edit that would fail the job, and with it the jobs that wait for it. */
function checkGpusFit(tx: Transaction, id: string): void {
  const misfit = whyNoGpuFits(tx.state, tx.getOrThrow('workloads', id, 'experiment'))
  if (misfit) throw new ProblemError('never_fits', render(misfit.text), { hint: 'The job was not changed.' })
}

function restoreDefaultLimit(tx: Transaction, { id, usual_limit_seconds }: WorkloadRow): void {
  const { usual_limit_seconds: _, ...row } = tx.getOrThrow('workloads', id, 'experiment')
  tx.put('workloads', id, { ...row, ...(usual_limit_seconds && { usual_limit_seconds }) })
}

/** The running tasks of an array keep their resources, but share its time limit, priority and queue. */
function checkRunningTasks(tx: Transaction, before: Workload, whilePending: boolean | undefined): void {
  const after = workloadFor(tx, { workload: before.id })
  const refuse = (change: string) =>
    new ProblemError('conflict', `Cannot ${change} while some of its tasks are running.`, {
      hint: `Stop it, and run \`submarine experiment retry ${before.id}\` with the same options. Tasks that have succeeded do not run again.`,
    })
  const limit = after.limit_seconds ?? Infinity
  if (after.queue !== before.queue) throw refuse(`move ${before.name} to another queue`)
  if (before.preemptible && !after.preemptible) throw refuse(`protect ${before.name} from preemption`)
  if (limit < (before.limit_seconds ?? Infinity)) throw refuse(`shorten the time limit of ${before.name}`)
  if (after.limit_seconds !== before.limit_seconds) checkExtension(tx, before, limit, whilePending)
}
