// Logs and outputs that were moved from the nodes to a storage.
import { isFinal, ProblemError } from '../../../contract/index.ts'
import type { OutputStorageCommand } from './commands.ts'
import { type OutputTarget, type State, type StoredOutput, type TaskRow, theCluster } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

const mostTargets = 20

export const targetsOf = (state: Pick<State, 'cluster'>): readonly OutputTarget[] =>
  state.cluster.get(theCluster)?.output_targets ?? []

/** Returns the entry of `holders` that stands for a task's directory on a target. */
export const storageHolder = (target: number, task: string): string => `storage:${target}/${task}`

export const isStorageHolder = (holder: string): boolean => holder.startsWith('storage:')

export const isOnStorage = ({ holders }: Pick<StoredOutput, 'holders'>): boolean =>
  holders.some(isStorageHolder)

/** Returns the directories of other tasks on storages that hold outputs which these tasks have resumed. */
export const borrowedHolders = (tasks: Iterable<TaskRow>): string[] =>
  [...tasks].flatMap(({ id, artifacts, past = [] }) =>
    [artifacts, ...past.map((one) => one.artifacts)]
      .flatMap((tree) => [...(tree?.holders ?? []), ...(tree?.previous?.holders ?? [])])
      .filter((holder) => isStorageHolder(holder) && !holder.endsWith(`/${id}`)),
  )

/** Yields the logs and outputs of ended workloads that are still on nodes. Kernels stay, because every task mounts one. */
export function* outputsToMove(state: Pick<State, 'workloads' | 'tasks'>) {
  for (const task of state.tasks.values()) {
    const workload = state.workloads.get(task.workload)
    if (!workload || workload.build || !isFinal(workload.state)) continue
    for (const { attempt, ...saved } of [task, ...(task.past ?? [])])
      for (const kind of ['artifacts', 'log'] as const) {
        const output = saved[kind]
        if (output && (output.stored ?? output.bytes) > 0 && !isOnStorage(output))
          yield { task: task.id, attempt, kind, output }
      }
  }
}

/** Targets are never removed, because `holders` refer to their positions. */
export function setOutputStorage(tx: Transaction, { target }: Of<'outputs.storage'>): void {
  const cluster = tx.getOrThrow('cluster', theCluster, 'cluster')
  const targets = targetsOf(tx.state).map((one): OutputTarget =>
    one.state === 'active' ? { ...one, state: 'inactive' } : one,
  )
  if (target) {
    const known = targets.findIndex(({ spec, key }) => spec.url === target.spec.url && key === target.key)
    if (known < 0 && targets.length >= mostTargets)
      throw new ProblemError('limit_exceeded', `Outputs can be sent to at most ${mostTargets} locations.`, {
        hint: 'Choose a location that was used before.',
      })
    targets[known < 0 ? targets.length : known] = { ...target, state: 'active' }
  }
  tx.put('cluster', theCluster, { ...cluster, output_targets: targets })
  tx.record('cluster.output_storage_set', { kind: 'cluster', id: cluster.id }, { who: tx.who })
}

/** Records that a log or a tree is on a storage. The nodes then delete their replicas. */
export function moved(tx: Transaction, { task: id, sha256, target }: Of<'task.moved'>): void {
  const task = tx.getOrThrow('tasks', id, 'task')
  const move = (output: StoredOutput | null | undefined) => {
    if (output?.sha256 !== sha256) return output ?? null
    const { previous: _, ...rest } = output
    return { ...rest, holders: [storageHolder(target, id)] }
  }
  const withMoved = <T extends Partial<Pick<TaskRow, 'artifacts' | 'log'>>>(one: T): T => ({
    ...one,
    artifacts: move(one.artifacts),
    log: move(one.log),
  })
  tx.put('tasks', id, { ...withMoved(task), ...(task.past && { past: task.past.map(withMoved) }) })
}

type Of<T> = Extract<OutputStorageCommand, { type: T }>
