// Finds the job whose image, packages and data a new one gets.
import { isDeepStrictEqual } from 'node:util'
import { type Actor, invalidSpecField, ProblemError, type WorkloadSpec } from '../../../../contract/index.ts'
import { readFamily } from '../../../cluster-interface/recall.ts'
import type { ChildOf, State, TaskRow, WorkloadRow } from '../../../state/state.ts'
import { childrenOf } from '../../../state/workloads/flows.ts'
import { hasRun } from '../../../state/workloads/retry-checks.ts'
import { tasksOf } from '../../access/authorize.ts'
import type { EarlierJob, ServiceDeps } from '../../context.ts'
import { stateWith, withArchived } from '../archive.ts'
import { findNamed } from '../inputs.ts'
import { supportsLevel } from '../../../state/nodes/upgrade.ts'

interface Lineage {
  readonly parent: string
  readonly child: ChildOf
}

export const cannotRerun = ({ name, id }: WorkloadRow, cause: string): ProblemError =>
  invalidSpecField(
    '/rerun',
    `cannot repeat ${name} (${id}) exactly: ${cause}`,
    `To run it with today's versions, submit the output of \`submarine experiment spec ${id}\`.`,
  )

/** An agent of version 0.5 would install today's packages. Throws ProblemError `unsupported`. */
export function checkRerunLevel(state: State): void {
  if (!supportsLevel(state, 5))
    throw new ProblemError('unsupported', 'An exact rerun is possible only when all nodes are upgraded.', {
      hint: 'Until then, submit the output of `submarine experiment spec ID`.',
    })
}

export const startedTasks = (state: State, row: WorkloadRow): TaskRow[] => tasksOf(state, row).filter(hasRun)

/** Returns the job that a spec repeats, or undefined if there is none. Throws like `findEarlier` and `checkRerunLevel`. */
export async function repeatedJob(
  deps: ServiceDeps,
  actor: Actor,
  { rerun }: WorkloadSpec,
  lineage?: Lineage,
): Promise<EarlierJob | undefined> {
  if (!rerun) return undefined
  await deps.cluster.barrier()
  checkRerunLevel(deps.cluster.state())
  const found = await findEarlier(deps, actor, rerun, lineage)
  return found && { ...found, isExact: true }
}

/** Returns the job that a retry or a resumed job goes on from, if it is the owner's and has started. */
export async function continuedJob(
  { cluster }: ServiceDeps,
  owner: string,
  id: string | undefined,
): Promise<EarlierJob | undefined> {
  if (!id) return undefined
  const state = await stateWith(cluster, [id])
  const row = state.workloads.get(id)
  return row?.owner === owner && startedTasks(state, row).length ? { row, state, isExact: false } : undefined
}

/**
 * Returns the job that `ref` means, or undefined if it never started. In a pipeline or sweep, that is the step or trial
 * in the place of `lineage`. Throws ProblemError `invalid_spec` if the actor cannot read it.
 */
async function findEarlier(
  deps: ServiceDeps,
  actor: Actor,
  ref: string,
  lineage?: Lineage,
): Promise<Omit<EarlierJob, 'isExact'> | undefined> {
  const found = await findNamed(deps, actor, 'experiment:read', ref, (why) => invalidSpecField('/rerun', why))
  const family = found.row.flow ? await readFamily(deps.cluster, found.row.id) : []
  const state = withArchived(found.state, family)
  const row = counterpart(state, found.row, placeOf(state, lineage))
  if (row && startedTasks(state, row).length) return { row, state }
  const before = row?.spec.rerun
  return before ? findEarlier(deps, actor, before) : undefined
}

/** Returns the steps and trials that lead from the top-level flow to a new child. */
function placeOf(state: State, lineage: Lineage | undefined): ChildOf[] {
  if (!lineage) return []
  const { parent, child } = state.workloads.get(lineage.parent) ?? {}
  return [...placeOf(state, parent && child ? { parent, child } : undefined), lineage.child]
}

function counterpart(state: State, row: WorkloadRow, [place, ...rest]: ChildOf[]): WorkloadRow | undefined {
  if (!row.flow) return row
  const children = childrenOf(state, row.id).filter((one) => one.flow ?? startedTasks(state, one).length)
  const trials = children.filter(({ child }) => child.parameters)
  const next = row.spec.sweep
    ? (trials.find(({ child }) => isDeepStrictEqual(child.parameters, place?.parameters)) ?? trials[0])
    : children.find(({ child }) => child.name === place?.name)
  return next && counterpart(state, next, rest)
}
