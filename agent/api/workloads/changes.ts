// Applies changes to a stored job, under the checks of a new submission.
import { isDeepStrictEqual } from 'node:util'
import { defaultResources } from '../../../contract/grammar/resources.ts'
import {
  type Actor,
  invalidSpecField,
  isFinal,
  ProblemError,
  type RoleSpec,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import { type JobChanges, withChanges } from '../../../contract/workload/changes.ts'
import { isLocal } from '../../state/scheduling/computes.ts'
import { isBuilt } from '../../state/images/kernels.ts'
import { buildsOf } from '../../state/core/references.ts'
import { checkQueue } from '../../state/scheduling/admission.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { delegateOf } from '../../state/users/user-ids.ts'
import { queueOf } from '../../state/workloads/queries.ts'
import { authorize } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { checkRunnable } from './compute.ts'
import { withDefaultResources } from './default-resources.ts'
import { provisionSpec, resolveSpec } from './submit.ts'
import { continuedJob, repeatedJob } from './rerun/earlier-job.ts'
import { imageExists } from './rerun/pins.ts'

type Job = Pick<WorkloadRow, 'name' | 'owner' | 'spec' | 'awaits_jobs'>

/**
 * Returns a job's spec with the changes, for a command whose rule calls `changeSpec`. The job keeps the versions that it
 * has pinned, and packages that no longer exist are built again from its lock. Call it after a barrier.
 *
 * Throws ProblemError `forbidden` unless the actor is the owner or an admin, `conflict` for a remote job, and
 * what a submission by the owner with the actor's token would throw.
 */
export async function changedSpec(
  deps: ServiceDeps,
  actor: Actor,
  job: Job & Pick<WorkloadRow, 'id'>,
  changes: JobChanges,
): Promise<WorkloadSpec> {
  const { cluster } = deps
  const owner = actingOwner(cluster.state(), actor, job)
  checkSupported(cluster.state(), job, changes)
  const requested = withChanges(job.spec, changes)
  checkQueue(cluster.state(), requested)
  for (const role of Object.values(requested.roles)) await checkImage(deps, role)
  const spec = await resized(deps, owner, await authorized(deps, owner, requested, job), job.spec)
  checkRunnable(cluster.state(), withoutBuilds(spec), job.owner)
  const hasBuilds = buildsOf(spec).every((id) => isUsable(cluster.state(), id))
  if (hasBuilds) return spec
  const earlier = (await continuedJob(deps, job.owner, job.id)) ?? (await repeatedJob(deps, owner, spec))
  return provisionSpec({ ...deps, earlier }, owner, withoutBuilds(spec))
}

/** Returns the owner, limited to the scopes of the actor's token. Throws ProblemError `forbidden`. */
export function actingOwner(state: State, actor: Actor, { name, owner }: Job): Actor {
  authorize(actor, 'experiment:create')
  if (actor.kind !== 'user' || (actor.name !== owner && actor.role !== 'admin'))
    throw new ProblemError(
      'forbidden',
      `Permission denied: only ${owner} or an admin can retry or change ${name}, because it runs as that user.`,
      { hint: 'To run your own copy, use `submarine experiment rerun`.' },
    )
  if (actor.name === owner) return actor
  const delegate = delegateOf(state, owner, actor.scopes, (actor.via ?? []).concat(actor.token ?? []))
  if (!delegate)
    throw new ProblemError('forbidden', `${name} cannot run: its owner ${owner} is disabled or deleted.`, {
      hint: 'Enable the user, or continue from its files with `submarine run --resume`.',
    })
  authorize(delegate, 'experiment:create')
  return delegate
}

function checkSupported(state: State, { name, spec }: Job, { queue }: JobChanges): void {
  const hint = 'Submit it again with `submarine experiment rerun`.'
  if (spec.cluster)
    throw new ProblemError(
      'conflict',
      `Cannot retry or change ${name}: compute cluster ${spec.cluster} does not support that.`,
      { hint },
    )
  const bound = queue && queueOf(state, queue).cluster
  if (bound && !isLocal(bound))
    throw invalidSpecField('/queue', `queue ${queue} is for compute cluster ${bound}`, hint)
}

/** The name of an image may mean another one by now, but the job runs the digest that it has pinned. */
async function checkImage(deps: ServiceDeps, role: RoleSpec): Promise<void> {
  const { image, image_digest: digest } = role
  if (image && digest && !(await imageExists(deps, image, digest)))
    throw invalidSpecField(
      '/image',
      `image ${image} (${digest.slice(0, 19)}) is no longer on the cluster, and no registry has answered for it`,
      'Import it again, or continue in another image with `submarine run --resume`.',
    )
}

/** Runs the steps of a submission for their checks. Of their result, only the constraints of environments are used. */
async function authorized(deps: ServiceDeps, owner: Actor, spec: WorkloadSpec, job: Job) {
  const before = job.spec
  // After the wait, the other jobs may be deleted.
  const awaited = job.awaits_jobs === false && { after: undefined, resume: undefined }
  const asSubmitted = mapRoles(withoutBuilds(spec), ({ defaulted: _, ...role }, name) => {
    const gainsGpus = role.resources.gpu > 0 && !before.roles[name]?.resources.gpu
    return gainsGpus && role.environment ? { ...role, image: undefined } : role
  })
  // The steps would add the mounts of datasets a second time. The rule checks all mounts.
  const { constraints } = await resolveSpec(deps, owner, {
    ...asSubmitted,
    ...awaited,
    cluster: 'local',
    mounts: [],
  })
  const losesGpus = hasGpus(before) && !hasGpus(spec)
  const needed = constraints?.filter(({ attribute }) => !losesGpus || !attribute.startsWith('gpu.'))
  return needed ? { ...spec, constraints: needed } : spec
}

const hasGpus = ({ roles }: WorkloadSpec) => Object.values(roles).some(({ resources }) => resources.gpu)

/** Chooses the default CPUs and memory again for the roles whose GPUs or queue have changed. */
async function resized(deps: ServiceDeps, owner: Actor, spec: WorkloadSpec, before: WorkloadSpec) {
  const open = mapRoles(withoutBuilds(spec), (role, name) =>
    spec.queue === before.queue && hasSameGpus(role, before.roles[name])
      ? { ...role, defaulted: [] }
      : withoutDefaults(role),
  )
  const { roles } = await withDefaultResources(deps, owner, open)
  return mapRoles(spec, (role, name) => ({ ...role, resources: (roles[name] ?? role).resources }))
}

const hasSameGpus = (a: RoleSpec, b: RoleSpec | undefined) =>
  a.resources.gpu === b?.resources.gpu && isDeepStrictEqual(a.gpu, b.gpu)

function withoutDefaults(role: RoleSpec): RoleSpec {
  const resources = { ...role.resources }
  for (const kind of role.defaulted ?? []) if (kind !== 'image') resources[kind] = defaultResources[kind]
  return { ...role, resources }
}

function isUsable(state: State, id: string): boolean {
  const build = state.workloads.get(id)
  return !!build && (isFinal(build.state) ? isBuilt(state, id) : !build.stop_requested)
}

const withoutBuilds = (spec: WorkloadSpec) =>
  mapRoles(spec, ({ kernels: _, image_build: __, ...role }) => role)

const mapRoles = (spec: WorkloadSpec, change: (role: RoleSpec, name: string) => RoleSpec): WorkloadSpec => ({
  ...spec,
  roles: Object.fromEntries(Object.entries(spec.roles).map(([name, role]) => [name, change(role, name)])),
})
