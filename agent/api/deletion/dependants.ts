import type { Dependant } from '../../../contract/data/deletion.ts'
import { type AccessTarget, type Actor, levelOf, permits } from '../../../contract/index.ts'
import type { Dependants } from '../../state/deletion/dependants.ts'
import { endpointOf, endpointsRecalling } from '../../state/resources/endpoints.ts'
import { resourceTarget } from '../../state/core/references.ts'
import type { ResourceRow, State, WorkloadRow } from '../../state/state.ts'
import { mayRead } from '../access/authorize.ts'

interface Target {
  readonly name: string
  readonly access: AccessTarget
}

/** Whether the actor is the object's owner, an admin of its team, or a cluster admin. A share is never enough. */
export const mayForce = (actor: Actor, access: AccessTarget): boolean =>
  actor.kind === 'system' ||
  (actor.kind === 'user' &&
    levelOf(actor, { ...access, sharing: { visibility: 'private', shares: [] } }) === 'admin')

/** Hides the names that the actor may not see, and shows replicas as their endpoint. */
export function dependantViews(
  actor: Actor,
  state: State,
  { workloads, resources }: Dependants,
  target: Target,
  blocks: (row: WorkloadRow | ResourceRow) => boolean = () => true,
): Dependant[] {
  const rows = new Set([
    ...resources,
    ...workloads.map((row) => (row.replica && endpointOf(state, row.replica.endpoint)) ?? row),
  ])
  const common = { target: target.name, reason: 'uses', can_force: mayForce(actor, target.access) } as const
  return [...rows].map((row) => ({
    ...common,
    kind: row.kind,
    name: nameFor(state, actor, row),
    owner: row.owner,
    blocks: blocks(row),
  }))
}

/** Returns the endpoints that could no longer roll back without a model, or one of its versions. */
export const rollbackViews = (
  actor: Actor,
  state: State,
  row: ResourceRow,
  target: Target,
  version?: number,
): Dependant[] =>
  dependantViews(
    actor,
    state,
    { workloads: [], resources: row.kind === 'model' ? endpointsRecalling(state, row.id, version) : [] },
    target,
    () => false,
  ).map((one) => ({ ...one, reason: 'rollback' }))

function nameFor(state: State, actor: Actor, row: WorkloadRow | ResourceRow): string | null {
  if ('tasks' in row) return mayRead(state, actor, row) ? `${row.name} (${row.id})` : null
  return permits(actor, `${row.kind}:read`, resourceTarget(row)) ? row.id : null
}
