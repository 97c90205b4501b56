import { isFinal, limits, ProblemError } from '../../../contract/index.ts'
import type { KernelCommand } from './commands.ts'
import { allBuilds, buildSharing, isBuildInUse, kernelTreeOf, usableBuild } from '../../state/kernels.ts'
import { resourceOf } from '../../state/references.ts'
import type { Transaction } from '../../state/transaction.ts'
import { create, remove } from '../../state/rules/workloads.ts'

export function ensureBuild(
  tx: Transaction,
  { key, environment, owner, spec }: Extract<KernelCommand, { type: 'build.ensure' }>,
): { id: string } {
  const known = usableBuild(tx.state, key)
  if (known) return { id: known.id }
  const id = `bld-${Date.parse(tx.at).toString(36)}-${tx.index.toString(36)}`
  create(tx, { type: 'workload.create', kind: 'build', id, spec, owner })
  evictOldest(tx, owner)
  const shared = environment === null ? undefined : resourceOf(tx.state, 'environment', environment)
  tx.put('workloads', id, {
    ...tx.getOrThrow('workloads', id, 'workload'),
    build: { key, environment, used_at: tx.at },
    ...(shared && { sharing: buildSharing(shared) }),
  })
  return { id }
}

/** Deletes a failed build, or else the least recently used one, if a user is at the limit. */
function evictOldest(tx: Transaction, owner: string): void {
  const own = allBuilds(tx.state).filter((row) => row.owner === owner)
  if (own.length < limits.kernelsPerUser) return
  const unused = own
    .filter(({ id, state }) => isFinal(state) && !isBuildInUse(tx.state, id))
    .sort((a, b) => Date.parse(a.build.used_at) - Date.parse(b.build.used_at))
  const oldest = unused.find(({ id }) => !kernelTreeOf(tx.state, id)) ?? unused[0]
  if (!oldest)
    throw new ProblemError('limit_exceeded', `${owner} already has ${own.length} kernels in use.`, {
      hint: 'Wait until some runs have finished. See `submarine environment kernel list`.',
    })
  remove(tx, { type: 'workload.delete', id: oldest.id })
}
