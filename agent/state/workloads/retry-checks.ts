// Decides whether a job can go on from its files.
import { isFinal, ProblemError, type RoleSpec, taskName, type WorkloadSpec } from '../../../contract/index.ts'
import { isDistributed } from '../../../contract/workload/distributed.ts'
import { checkNotHandedOver } from '../../../contract/workload/own-name.ts'
import { runsAgain } from '../../../contract/workload/tasks.ts'
import { workloadRefs } from '../core/references.ts'
import { intactHolders, replicaCount } from '../storage/replication.ts'
import { withFiles } from '../tasks/attempts.ts'
import { lossCodes } from '../tasks/loss.ts'
import type { State, TaskRow, WorkloadRow } from '../state.ts'
import { checkSaved, unsavedOf } from '../tasks/unsaved.ts'

/**
 * Returns the tasks that a retry with this spec runs again. Throws ProblemError `conflict` if there are none, or if they
 * would not continue where they ended. An error that `force` overrides has the pointer `/force`.
 */
export function tasksToRetry(state: State, row: WorkloadRow, spec: WorkloadSpec, force: boolean): TaskRow[] {
  checkKind(row)
  const tasks = row.tasks.flatMap((id) => state.tasks.get(id) ?? []).filter(runsAgain)
  if (row.state === 'Succeeded')
    throw refusal(
      row,
      'it has succeeded',
      `To go on from its files, use \`submarine run --resume ${row.id}\`.`,
    )
  if (!isFinal(row.state) && row.stop_requested)
    throw refusal(row, 'it is still stopping', 'Try again when it has saved its files.')
  if (!isFinal(row.state) && (!spec.array || !tasks.length))
    throw refusal(
      row,
      `it is already ${row.state.toLowerCase()}`,
      `Follow it with \`submarine logs -f ${row.id}\`.`,
    )
  const begun = tasks.filter((task) => hasRun(task) || !!spec.resume)
  for (const task of begun) checkFiles(state, row, task)
  const doubts = new Set(
    begun.flatMap((task) => [doubtAboutRanks(row, spec, task), doubtAboutFiles(state, task)]),
  )
  const why = [doubtAboutReaders(state, row), ...doubts].filter(Boolean).slice(0, 3).join('; ')
  if (why && !force) throw doubtfulRetry(row, why)
  return tasks
}

export const doubtfulRetry = ({ name, id }: WorkloadRow, why: string): ProblemError =>
  new ProblemError('conflict', `A retry of ${name} may give wrong results.`, {
    errors: [{ pointer: '/force', message: why }],
    hint: `Check \`submarine experiment files ${id}\`, and add --force to retry it anyway.`,
  })

export const hasRun = (task: TaskRow): boolean =>
  [task, ...(task.past ?? [])].some(({ started_at }) => started_at)

const refusal = ({ name, id }: WorkloadRow, why: string, hint?: string) =>
  new ProblemError('conflict', `Cannot retry ${name}: ${why}.`, {
    hint: hint ?? `To start from the beginning, run \`submarine experiment rerun ${id}\`.`,
  })

function checkKind(row: WorkloadRow): void {
  if (row.trashed) throw new ProblemError('not_found', `Experiment ${row.id} not found.`)
  checkNotHandedOver(row)
  if (row.kind !== 'experiment') throw refusal(row, `it is a ${row.kind}, not a job`, 'Start a new one.')
  const resume = `\`submarine run --resume ${row.id}\``
  if (row.spec.interactive) throw refusal(row, 'it is interactive', `Use ${resume} with -it.`)
  if (row.parent)
    throw refusal(
      row,
      'it is part of a pipeline or sweep',
      `Use \`submarine experiment retry ${row.parent}\`, or go on from its files with ${resume}.`,
    )
}

function checkFiles(state: State, row: WorkloadRow, task: TaskRow): void {
  const expired = task.expired?.outputs?.slice(0, 10)
  if (expired) throw refusal(row, `its files expired on ${expired} under the cluster's retention rules`)
  checkSaved(task, 'a retry would start from older ones')
  if (unsavedOf(task).some(({ attempt }) => attempt === task.attempt))
    throw refusal(
      row,
      `the newest files of ${taskName(task)} are on a host that crashed, and may be incomplete`,
      `Get them with \`submarine experiment download ${row.id} --unsaved\`. After \`submarine experiment delete-unsaved ${row.id}\`, a retry starts from the last sync.`,
    )
  const tree = withFiles(task).artifacts
  if (!tree?.files || replicaCount(state, tree)) return
  const nodes = intactHolders(state, tree).map((id) => state.nodes.get(id)?.name)
  if (nodes.length)
    throw refusal(
      row,
      `its files are on unreachable nodes (${nodes.join(', ')})`,
      'Try again when one is back.',
    )
  if (!tree.previous || !replicaCount(state, tree.previous))
    throw refusal(row, `the files of ${taskName(task)} were lost with their nodes`)
}

/** Only the user knows whether the remaining files have the checkpoint that the job needs. */
function doubtAboutFiles(state: State, task: TaskRow): string | undefined {
  const tree = withFiles(task).artifacts
  const name = taskName(task)
  if (task.deletions) return `files of ${name} were deleted (see \`submarine trash list\`)`
  if (task.reason?.code === 'input_damaged') return `${name} has computed its files from a damaged input`
  if (task.reason?.code === 'outputs_lost') return `the newest files of ${name} were not saved`
  if (tree?.files && !replicaCount(state, tree))
    return `the newest files of ${name} were lost, and only an older sync is left`
  if (!tree && hasRun(task) && lossCodes.has(task.reason?.code ?? ''))
    return `${name} lost its node before any file was saved`
  return undefined
}

/** An input names a job and not its files, so a task that has yet to start would get those of the new attempt. */
function doubtAboutReaders({ workloads, tasks }: State, row: WorkloadRow): string | undefined {
  if (!isFinal(row.state)) return undefined
  const isPending = (task?: TaskRow) => !!task && !isFinal(task.state) && !task.started_at
  const reader = workloadRefs
    .find(workloads, `outputs:${row.id}`)
    .filter(({ spec }) => spec.inputs?.some(({ experiment }) => experiment === row.id))
    .find((one) => !one.spec.after?.includes(row.id) && one.tasks.some((id) => isPending(tasks.get(id))))
  const which = reader?.owner === row.owner ? reader.id : 'of another user'
  return reader && `the pending job ${which} reads its files, which may be replaced before that job starts`
}

/** Throws if the number of ranks changes. For a script that is unknown, because it may start its own ranks. */
function doubtAboutRanks(row: WorkloadRow, { type, roles }: WorkloadSpec, task: TaskRow): string | undefined {
  const ranksOf = ({ resources: { gpu, cpu } }: Pick<RoleSpec, 'resources'>) =>
    gpu || (type === 'mpi' && task.role === 'worker' ? Math.max(1, Math.floor(cpu)) : 1)
  const before = ranksOf(task)
  const after = ranksOf(roles[task.role] ?? task)
  if (before === after || type === 'spark') return undefined
  if (!isDistributed(type))
    return `its number of ranks may change, because its GPUs go from ${task.resources.gpu} to ${roles[task.role]?.resources.gpu}`
  throw refusal(
    row,
    `the number of ranks in each task would change from ${before} to ${after}, and its checkpoints may not fit`,
    'Keep the number of GPUs (for MPI without GPUs: of CPUs), or submit a new job that reads the checkpoint with --input.',
  )
}
