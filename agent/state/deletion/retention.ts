import type {
  Retention,
  RetentionChange,
  RetentionKind,
  WorkloadDataKind,
} from '../../../contract/cluster/retention.ts'
import { isFinal, ProblemError } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import { trashRefs, workloadRefs } from '../core/references.ts'
import { type State, theCluster, type WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { hasUnsaved } from '../tasks/unsaved.ts'
import { trashSeconds } from './trash.ts'

const fields = { logs: 'log', outputs: 'artifacts', metrics: 'metrics' } as const

/** Returns the retention rules, with a change if one is given. By default, nothing expires. */
export function retentionOf(state: State, change: RetentionChange = {}): Retention {
  const rule = (kind: RetentionKind) => {
    const before = state.cluster.get(theCluster)?.retention?.[kind]
    const { max_age = before?.max_age ?? null, max_size = before?.max_size ?? null } = change[kind] ?? {}
    return { max_age, max_size }
  }
  return {
    logs: rule('logs'),
    outputs: rule('outputs'),
    metrics: rule('metrics'),
    run_artifacts: rule('run_artifacts'),
    trash: change.trash ?? { max_age: trashSeconds(state) },
  }
}

export function setRetention(tx: Transaction, { change }: CommandOf<'retention.set'>): void {
  const cluster = tx.getOrThrow('cluster', theCluster, 'cluster')
  const { run_artifacts, trash, ...rules } = retentionOf(tx.state, change)
  // The rule for runs is stored only once it has been set. All versions must write the same row.
  const hasRunRule = change.run_artifacts ?? cluster.retention?.run_artifacts
  tx.put('cluster', theCluster, {
    ...cluster,
    ...(change.trash && { trash_seconds: trash.max_age }),
    retention: { ...rules, ...(hasRunRule && { run_artifacts }) },
  })
  tx.record('cluster.retention_set', { kind: 'cluster', id: cluster.id }, { who: tx.who })
}

/** Whether a workload protects its own data and that of its descendants. Kernels have their own expiry. */
export const isRetained = (row: WorkloadRow): boolean => !!row.pinned || !!row.build || !isFinal(row.state)

/** Whether the live tables protect the data of a workload. `lineage` has its ID and those of its ancestors. */
export function isProtected(
  { workloads, tasks, trash }: State,
  lineage: readonly string[],
  kind: RetentionKind,
): boolean {
  return lineage.some((id) => {
    const row = workloads.get(id)
    return (
      (!!row && (isRetained(row) || hasUnsaved({ tasks }, row))) ||
      (kind === 'outputs' && workloadRefs.has(workloads, `outputs:${id}`)) ||
      // Deleted files are restored into the remaining outputs.
      (kind === 'outputs' && trashRefs.has(trash, `workload:${id}`))
    )
  })
}

/** Drops the references to a workload's data, unless it has become protected. The nodes then delete the files. */
export function expire(tx: Transaction, { id, lineage, kind }: CommandOf<'workload.expire'>): void {
  const row = tx.get('workloads', id)
  if (!row || isProtected(tx.state, [id, ...lineage], kind)) return
  const cleared = { [fields[kind]]: null }
  for (const task of row.tasks.flatMap((one) => tx.get('tasks', one) ?? [])) {
    const past = task.past && { past: task.past.map((one) => ({ ...one, ...cleared })) }
    tx.put('tasks', task.id, { ...task, ...cleared, ...past, expired: { ...task.expired, [kind]: tx.at } })
  }
}

/** All tasks of a workload expire together. */
export const expiredOf = ({ tasks }: Pick<State, 'tasks'>, row: WorkloadRow) =>
  tasks.get(row.tasks[0] ?? '')?.expired

/** Throws ProblemError `data_expired` if a retention rule has deleted this data. */
export function checkNotExpired(state: State, row: WorkloadRow, kind: WorkloadDataKind): void {
  const day = expiredOf(state, row)?.[kind]?.slice(0, 10)
  if (day)
    throw new ProblemError(
      'data_expired',
      `The ${kind} of ${row.name} (${row.id}) expired on ${day} under the cluster's retention rules.`,
    )
}

export function setTeamStorage(tx: Transaction, { usage }: CommandOf<'teams.storage'>): void {
  tx.put('cluster', theCluster, { ...tx.getOrThrow('cluster', theCluster, 'cluster'), team_storage: usage })
}
