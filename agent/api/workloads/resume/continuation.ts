import type { Continuation } from '../../../../contract/api/routes/resume.ts'
import {
  type Document,
  isDocument,
  merge,
  omitFields,
  pickFields,
} from '../../../../contract/flows/document.ts'
import { storageUrls } from '../../../../contract/data/url.ts'
import type { Actor } from '../../../../contract/index.ts'
import { specToInput } from '../../../../contract/workload/spec-to-input.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import type { WorkloadRow } from '../../../state/state.ts'
import { userOf } from '../../access/actors.ts'
import { authorize } from '../../access/authorize.ts'
import { checkSameScript } from './same-script.ts'
import { cannotResume, findJob } from './source.ts'
import { workloadTarget } from '../../../state/workloads/access.ts'

/** Another user's spec must not choose the secrets, volumes or queues that a job gets. */
const harmlessFields = [
  'name',
  'type',
  'environment',
  'command',
  'entrypoint',
  'workdir',
  'resources',
  'roles',
  'array',
]
const roleFields = ['environment', 'image', 'resources', 'env', 'entrypoint', 'workdir']

/** Completes the fields of a new job with the settings of the one that it resumes. Throws like `findJob`. */
export async function continuation(
  cluster: Cluster,
  actor: Actor,
  ref: string,
  given: Document,
): Promise<Continuation> {
  await cluster.barrier()
  const { row } = await findJob(cluster, actor, ref)
  authorize(actor, 'experiment:create')
  authorize(actor, 'experiment:read', workloadTarget(cluster.state(), row))
  const settings = settingsOf(row, userOf(actor), given)
  const spec: Document = { ...withOverrides(settings, given, row), resume: row.id }
  await checkSameScript(cluster, actor, { name: ref, newest: row }, spec)
  const isMerged = (field: string) => ['resources', 'env'].includes(field)
  return {
    spec,
    inherited: Object.keys(settings).filter(
      (field) => field in spec && (isMerged(field) || !(field in given)),
    ),
  }
}

/** Applies the fields that a user has given to the settings of an earlier job. */
export function withOverrides(settings: Document, given: Document, row: WorkloadRow): Document {
  const base = omitFields(settings, [
    // A list replaces the earlier one, because two mounts cannot have the same target.
    ...Object.keys(given).filter((field) => Array.isArray(given[field])),
    ...(given.nodes ? ['roles'] : []),
    ...(given.command && row.spec.notebook ? ['type', 'notebook', 'parameters', 'entrypoint'] : []),
    ...(given.notebook ? ['command', 'entrypoint'] : []),
  ])
  if (isDocument(base.roles) && !base.resources) base.roles = overriddenRoles(base.roles, given)
  return merge(base, withGpuCount(given, row))
}

function settingsOf(row: WorkloadRow, user: string, given: Document): Document {
  const { spec, owner, handed_over_from = owner } = row
  if (owner === user && handed_over_from === user)
    return omitFields(specToInput(spec), ['description', 'interactive', 'after', 'resume', 'cluster'])
  const [url] = Object.values(spec.roles).flatMap(({ command }) => command.join(' ').match(storageUrls) ?? [])
  if (url && !given.command)
    throw cannotResume(
      row,
      `another user wrote its command, which would get your credentials for ${url.slice(0, 100)}`,
      `Give the command yourself: \`submarine run --resume ${row.id} -- COMMAND\`.`,
    )
  const roles = Object.entries(spec.roles).map(([name, role]) => [name, { ...role, env: {} }] as const)
  return pickFields(specToInput({ ...spec, roles: Object.fromEntries(roles) }), harmlessFields)
}

/** The fields of a role would take precedence over the given ones. */
const overriddenRoles = (roles: Document, given: Document): Document =>
  Object.fromEntries(
    Object.entries(roles).map(([name, role]) => [
      name,
      merge(omitFields(role as Document, given.command ? ['command'] : []), pickFields(given, roleFields)),
    ]),
  )

/** A GPU model without a count would mean one GPU. */
function withGpuCount(given: Document, { spec }: WorkloadRow): Document {
  const { resources } = given
  const gpu = spec.roles.worker?.resources.gpu
  const isNeeded =
    gpu && isDocument(resources) && Object.keys(resources).some((key) => key.startsWith('gpu.'))
  return isNeeded ? { ...given, resources: { gpu, ...resources } } : given
}
