import { isFinal, ProblemError, type WorkloadSpec } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { isBuilt } from './kernels.ts'
import { buildsOf } from '../core/references.ts'
import type { Transaction } from '../core/transaction.ts'
import { waits } from '../tasks/gangs.ts'
import { whyNoGpuFits } from '../scheduling/gpu-fit.ts'
import { tasksOf, updateStatus } from '../workloads/status.ts'

/** Marks the kernels of a spec as used. Throws ProblemError `conflict` if one was deleted. */
export function useKernels(tx: Transaction, spec: WorkloadSpec): void {
  for (const id of buildsOf(spec)) {
    const row = tx.get('workloads', id)
    if (!row?.build)
      throw new ProblemError('conflict', `The build ${id} was deleted.`, { hint: 'Try again.' })
    tx.put('workloads', id, { ...row, build: { ...row.build, used_at: tx.at } })
  }
}

/**
 * Holds a new workload back while one of its kernels is being built. Fails it if one was not built, or if no GPU can run
 * its PyTorch.
 */
export function awaitKernels(tx: Transaction, { id }: { id: string }): void {
  const row = tx.getOrThrow('workloads', id, 'workload')
  const missing = buildsOf(row.spec).find((build) => !isBuilt(tx.state, build))
  if (row.awaits === null || isFinal(row.state)) return
  const misfit = missing ? undefined : whyNoGpuFits(tx.state, row)
  if (!missing && !misfit && !row.awaits) return
  const build = missing === undefined ? undefined : tx.getOrThrow('workloads', missing, 'build')
  const hasFailed = build ? isFinal(build.state) : !!misfit
  const kind = build?.spec.image_recipe ? 'image_build' : 'kernel'
  const cause = build?.reason?.text ?? message(`${kind}.incomplete`)
  const reason = !build
    ? (misfit ?? null)
    : hasFailed
      ? { code: 'kernel_failed', text: message(`${kind}.failed`, { build: build.id, cause }) }
      : { code: 'kernel_building', text: message(`${kind}.building`, { build: build.id }) }
  const change = hasFailed
    ? ({ state: 'Failed', finished_at: tx.at } as const)
    : ({ state: 'Queued' } as const)
  for (const task of tasksOf(tx, row).filter(waits)) tx.put('tasks', task.id, { ...task, ...change, reason })
  tx.put('workloads', id, { ...row, reason, awaits: missing ?? null })
  updateStatus(tx, id)
}
