// An endpoint keeps serving through a handover. Its code gets only the access that both owners have.
import { permits, policyFaults, type UserActor, type WorkloadSpec } from '../../../../contract/index.ts'
import { resourceId } from '../../../../contract/kinds/define.ts'
import { splitModelRef } from '../../../../contract/kinds/model.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { computeOf } from '../../../state/scheduling/computes.ts'
import {
  allEndpoints,
  currentRevisions,
  type EndpointRow,
  modelsOf,
  replicaSharing,
  replicasOf,
  revisionOf,
} from '../../../state/resources/endpoints.ts'
import { modelOf, withModelPaths } from '../../../state/resources/models.ts'
import { resourceOf, resourceTarget } from '../../../state/core/references.ts'
import { isApproved, policyOf } from '../../../state/settings/policy.ts'
import type { ResourceRow, Revision, State } from '../../../state/state.ts'
import { mayUse } from '../../../state/storage/storages.ts'
import type { Transaction } from '../../../state/core/transaction.ts'
import { teamsOf, userActorOf } from '../../../state/users/user-ids.ts'
import type { Move } from '../commands.ts'
import { withTeam } from './workloads.ts'
import { replaceWorkload } from '../../../state/workloads/replace-workload.ts'

/** A disabled or deleted owner still stands for the endpoint's team. */
function actorOf(state: State, { owner: name, team }: Pick<ResourceRow, 'owner' | 'team'>): UserActor {
  const teams = [...teamsOf(state, name), ...(team ? [team] : [])].map((one) => [one, 'member'] as const)
  const role = state.users.get(name)?.role ?? 'member'
  return userActorOf(state, name) ?? { kind: 'user', name, role, teams: Object.fromEntries(teams) }
}

const subjectOf = ({ name, teams = {} }: UserActor) => ({ name, teams: Object.keys(teams).sort() })

function policyFault(
  state: State,
  revision: Pick<Revision, 'model' | 'template'>,
  user: UserActor,
): Message | undefined {
  const models = modelsOf(revision).map((model) => ({ model, target: '' }))
  const spec = withModelPaths<WorkloadSpec>(state, { ...revision.template.spec, models })
  const isAllowed =
    Object.values(spec.roles).every(({ image }) => !image || isApproved(state, image, user.name)) &&
    !policyFaults(spec, policyOf(state), subjectOf(user)).length
  return isAllowed ? undefined : message('handover.policy', { user: user.name })
}

function whyCannotRun(state: State, { model, template }: Revision, user: UserActor): Message | undefined {
  const closed = [
    modelOf(state, model?.id ?? ''),
    modelOf(state, splitModelRef(template.base?.ref ?? '').model),
    computeOf(state, template.spec.cluster ?? ''),
  ].find((row) => row && !permits(user, `${row.kind}:read`, resourceTarget(row)))
  if (closed) return message('handover.needs', { user: user.name, name: `${closed.kind} ${closed.id}` })
  return policyFault(state, { model, template }, user)
}

export const whyEndpointStays = (
  row: ResourceRow,
  move: Move,
  state: State,
  before: State,
): Message | false =>
  currentRevisions(row as EndpointRow)
    .map(
      (one) =>
        whyCannotRun(before, one, actorOf(before, row)) ?? whyCannotRun(state, one, actorOf(state, move)),
    )
    .find(Boolean) ?? false

/** Splits a spec's secrets by whether both owners may use them. Full IDs keep a name from meaning the receiver's secret. */
function secretsOf(state: State, { secrets = [] }: WorkloadSpec, from: ResourceRow, to: Move | ResourceRow) {
  const uses = secrets.map((use) => ({ ...use, name: resourceId(from.owner, use.name) }))
  return Object.groupBy(uses, ({ name }) => {
    const row = resourceOf(state, 'secret', name)
    return row && [from, to].every((one) => mayUse(actorOf(state, one), row)) ? 'shared' : 'withheld'
  })
}

export function endpointNotes(row: ResourceRow, move: Move, state: State): Message[] {
  const specs = currentRevisions(row as EndpointRow).map(({ template }) => template.spec)
  const withheld = specs.flatMap((spec) => secretsOf(state, spec, row, move).withheld ?? [])
  const names = [...new Set(withheld.map(({ name }) => name))]
  return [
    ...(names.length ? [message('handover.secrets', { names })] : []),
    ...(specs.some((spec) => spec.call_endpoints) ? [message('handover.calls')] : []),
  ]
}

export function movedEndpoint(tx: Transaction, next: ResourceRow, before: ResourceRow): ResourceRow {
  const { spec, status, owner, team } = next as EndpointRow
  const giver = actorOf(tx.state, before)
  const runs_as = subjectOf(giver)
  function withSharedSecrets<T extends { secrets?: unknown }>(fields: T, from: WorkloadSpec | undefined): T {
    const { secrets: _, ...rest } = fields
    const secrets = from && secretsOf(tx.state, from, before, next).shared
    return { ...rest, ...(secrets && { secrets }) } as T
  }
  const movedSpec = (one: WorkloadSpec) => withTeam(withSharedSecrets(one, one), team)
  const sharing = replicaSharing(next.sharing)
  for (const { workload } of replicasOf(tx.state, next.id))
    replaceWorkload(tx, { runs_as, ...workload, owner, sharing, spec: movedSpec(workload.spec) })
  const revisions = status.revisions.map(({ template, ...revision }) => {
    const source = withSharedSecrets(template.source, template.spec)
    // A rollback must not bring back a mount or an image that the giver has lost.
    const fault = policyFault(tx.state, { ...revision, template }, giver)
    return {
      ...revision,
      ...(fault && { refused: 'The policy did not allow this revision for its former owner.' }),
      template: { runs_as, ...template, source, spec: movedSpec(template.spec) },
    }
  })
  const target = status.revisions.find(({ revision }) => revision === status.target)
  return { ...next, spec: withSharedSecrets(spec, target?.template.spec), status: { ...status, revisions } }
}

/** Returns the giver's endpoints that follow a moved model, with a fixed version. The receiver could otherwise choose their code. */
export function pinnedEndpoints(after: State, { id, from, owner }: Move): EndpointRow[] {
  if (from === owner || !id.startsWith('model:')) return []
  return allEndpoints(after)
    .flatMap((row) => {
      const served = revisionOf(row, row.status.target)?.model
      if (row.owner !== from || !served || `model:${served.id}` !== id) return []
      const model = `${served.id}@${served.version}`
      return model === row.spec.model
        ? []
        : [{ ...row, version: row.version + 1, spec: { ...row.spec, model } }]
    })
    .sort((a, b) => (a.id < b.id ? -1 : 1))
}
