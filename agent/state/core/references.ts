import { isFinal, type AccessTarget } from '../../../contract/index.ts'
import { resourceId, resourceName } from '../../../contract/kinds/define.ts'
import type { KindName, SpecOf } from '../../../contract/kinds/index.ts'
import { splitModelRef } from '../../../contract/kinds/model.ts'
import { volumeUses } from '../../../contract/kinds/volume.ts'
import type { Ref, ResourceRow, State, TrashRow, WorkloadRow } from '../state.ts'
import { TableIndex } from './table-index.ts'
import { datasetsOf, dataUploadsOf } from '../scheduling/datasets.ts'
import { awaitedBy } from '../workloads/awaited.ts'

/** Returns the IDs of the image and kernel builds that a spec needs. */
export const buildsOf = ({ roles }: WorkloadRow['spec']): string[] =>
  Object.values(roles).flatMap(({ image_build, kernels = [] }) =>
    [image_build, ...kernels.map(({ build }) => build)].filter((id) => id !== undefined),
  )

/** Indexes workloads by what they refer to. Resources count only while the workload is active. */
export const workloadRefs = new TableIndex<WorkloadRow>(
  ({ parent, flow, child, replica, build, session, owner, state, spec, awaits_jobs }) => {
    const refs: string[] = []
    if (build) refs.push('kind:build', `build-key:${build.key}`)
    if (parent) refs.push(`workload:${parent}`)
    if (child && !child.replaced) refs.push(`child:${parent}/${child.name}`)
    if (flow && !isFinal(state)) refs.push('flow:active')
    for (const sha256 of flow?.uploads ?? []) refs.push(`blob:${sha256}`)
    if (replica) refs.push(`endpoint:${replica.endpoint}`)
    if (spec.resume) refs.push(`resumes:${spec.resume}`)
    if (spec.code?.upload) refs.push(`blob:${spec.code.upload}`)
    if (session) refs.push(isFinal(state) ? 'session:ended' : 'session:active')
    if (isFinal(state)) return refs
    if (awaits_jobs) refs.push('awaits:any', ...awaitedBy(spec).map(({ id }) => `awaits:${id}`))
    if (awaits_jobs && spec.resume) refs.push(`outputs:${spec.resume}`)
    for (const id of session?.tensorboard ?? []) refs.push(`outputs:${id}`)
    return [...refs, ...refsOfSpec(spec, owner)]
  },
)

/** Returns what a spec needs while it is pending or running. */
export function refsOfSpec(spec: WorkloadRow['spec'], owner: string): string[] {
  const refs: string[] = []
  if (spec.cluster) refs.push('remote:active', `compute:${spec.cluster}`)
  if (spec.project) refs.push(`project:${resourceId(owner, spec.project)}`)
  for (const { experiment } of spec.inputs ?? []) refs.push(`outputs:${experiment}`)
  if (spec.notebook_content) refs.push(`blob:${spec.notebook_content}`)
  for (const { name } of spec.secrets ?? []) refs.push(`secret:${resourceId(owner, name)}`)
  for (const { name } of volumeUses(spec)) refs.push(`volume:${resourceId(owner, name)}`)
  for (const { model } of spec.models ?? []) refs.push(`model:${splitModelRef(model).model}`)
  for (const id of datasetsOf(spec)) refs.push(`dataset:${id}`)
  for (const sha256 of dataUploadsOf(spec)) refs.push(`blob:${sha256}`)
  for (const { storage } of spec.storages ?? []) refs.push(`storage:${storage}`)
  for (const id of buildsOf(spec)) refs.push(`build:${id}`)
  for (const { environment } of Object.values(spec.roles))
    if (environment) refs.push(`environment:${environment.replace(/@\d+$/, '')}`)
  return refs
}

/** Indexes resources by what their retained versions refer to, by `kind:KIND`, and by `owner:USER`. */
export const resourceRefs = new TableIndex<ResourceRow>((row) => [
  `kind:${row.kind}`,
  `owner:${row.owner}`,
  // The aliases of a resource end when it is renamed.
  ...(row.aliases ?? [])
    .filter((id) => resourceName(id) === resourceName(row.id))
    .map((id) => `alias:${row.kind}:${id}`),
  ...(row.kind === 'project' ? projectKeys(row) : []),
  ...[row, ...row.past].flatMap(({ refs }) => refs),
])

function projectKeys({ status }: ResourceRow): string[] {
  const {
    number,
    aliases = [],
    job_shares,
  } = status as { number: number; aliases?: number[]; job_shares?: object[] }
  const numbers = [number, ...aliases].map((one) => `project-number:${one}`)
  return job_shares?.length ? [...numbers, 'shares-jobs'] : numbers
}

/** Indexes the trash by what its entries refer to, by `kind:KIND`, and by `owner:USER`. */
export const trashRefs = new TableIndex<TrashRow>((row) => [
  `kind:${row.kind}`,
  `owner:${row.owner}`,
  ...(row.kind === 'project' ? projectKeys(row.content as ResourceRow) : []),
  ...row.refs,
])

/** Whether a live workload, a resource or the trash refers to something. Archived workloads are not included. */
export const isReferenced = (state: Pick<State, 'workloads' | 'resources' | 'trash'>, ref: Ref): boolean =>
  workloadRefs.has(state.workloads, ref) ||
  resourceRefs.has(state.resources, ref) ||
  trashRefs.has(state.trash, ref)

/** Returns the children of a workload, their children, and so on. Archived workloads are not included. */
export function descendantsOf(state: Pick<State, 'workloads'>, id: string): WorkloadRow[] {
  return workloadRefs
    .find(state.workloads, `workload:${id}`)
    .flatMap((row) => [row, ...descendantsOf(state, row.id)])
}

/** Returns the key of a resource in the `resources` table. */
export const resourceKey = ({ kind, id }: Pick<ResourceRow, 'kind' | 'id'>): Ref => `${kind}:${id}`

/** Looks up a resource by its ID, `OWNER/NAME`. */
export function resourceOf<K extends KindName>(state: Pick<State, 'resources'>, kind: K, id: string) {
  return state.resources.get(resourceKey({ kind, id })) as ResourceRow<SpecOf<K>> | undefined
}

export const resourceTarget = ({ owner, team, sharing }: ResourceRow): AccessTarget => ({
  owner,
  team,
  sharing,
  belongsToTeam: true,
})
