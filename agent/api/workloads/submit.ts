import { createHash, randomInt } from 'node:crypto'
import {
  invalidSpecField,
  parseSpec,
  permits,
  ProblemError,
  summarizeTasks,
} from '../../../contract/index.ts'
import type { Actor, Experiment, ExperimentSpec } from '../../../contract/index.ts'
import { fieldError, invalid } from '../../../contract/messages/validation.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { archOf, imageToRun, isImageMissing, isMadeOnHost } from '../../state/images/queries.ts'
import { tasksOfSpec } from '../../state/workloads/spec-tasks.ts'
import type { ChildOf, State } from '../../state/state.ts'
import { checkActive, sizeOfSpec } from '../../state/workloads/limits.ts'
import { checkQueue } from '../../state/scheduling/admission.ts'
import { idempotencyKeyOf } from '../../state/core/idempotency.ts'
import { missingData } from '../../../contract/cluster/backup.ts'
import { checkSecrets, placedSecrets } from '../../state/users/secret-access.ts'
import { checkSessionJob } from '../../state/users/session-jobs.ts'
import { checkContainer } from '../../state/settings/policy.ts'
import { checkSubmission } from '../../state/storage/storage.ts'
import { waitForSpace } from '../../store/space.ts'
import { resumeNotes, resumeSource, withResume } from './resume/checks.ts'
import { inputSources } from './resume/same-script.ts'
import { sessionLimitsOf, userOf } from '../access/actors.ts'
import { mayUseUpload } from '../access/authorize.ts'
import { UserSlots } from '../access/user-slots.ts'
import { stateWith } from './archive.ts'
import { type EarlierJob, type ServiceDeps, spacePatienceMs, type SpecStep } from '../context.ts'
import { explainSpec } from './explanations.ts'
import { experimentView, noteView, scriptNotes } from '../views.ts'
import type { Idempotency } from '../../state/resources/commands.ts'
import { checkRunnable } from './compute.ts'
import { checkUnsavedTasks } from '../../state/tasks/unsaved.ts'
import { withDownloads } from '../data/downloads.ts'
import { withJobScripts, withScriptHint } from './job-script/apply.ts'
import { checkGpuSelection } from './job-script/gpu-selection.ts'
import { pendingScripts } from '../../../contract/workload/spec.ts'
import { collectWarnings } from './warnings.ts'
import { payersFor } from '../../state/quotas/quota-team.ts'
import { continuedJob, repeatedJob } from './rerun/earlier-job.ts'
import { withEarlierImages, withEarlierVersions } from './rerun/pins.ts'

export interface CreateOptions {
  readonly dryRun: boolean
  readonly idempotencyKey?: string | undefined
  /** The document that the spec was derived from. The key stands for it, because a template can change. */
  readonly request?: object
  /** The document that the spec was parsed from. Only the fields that it leaves out can come from a job script. */
  readonly input?: unknown
  readonly lineage?: { readonly parent: string; readonly child: ChildOf }
}

export const idempotencyOf = (
  owner: string,
  requested: object,
  { dryRun, idempotencyKey, request = requested }: CreateOptions,
): Idempotency | undefined =>
  idempotencyKey && !dryRun
    ? { key: idempotencyKeyOf(owner, idempotencyKey), request_sha256: digestOf(request) }
    : undefined

/** A repeated request is answered even if the cluster could not take the work again by now. */
export async function earlierResult(
  cluster: Cluster,
  idempotency: Idempotency | undefined,
): Promise<Experiment | undefined> {
  const earlier = idempotency && cluster.state().idempotency.get(idempotency.key)
  if (!earlier) return undefined
  if (earlier.request_sha256 !== idempotency.request_sha256) throw new ProblemError('idempotency_mismatch')
  return viewOf(await stateWith(cluster, [earlier.made]), earlier.made)
}

/** Large submissions take turns (experiments.ts), but one whose array is in its script looks small at first. */
const scriptArrays = new UserSlots(1, 'submissions of job arrays in progress on one agent', 4095)

/** Submits an experiment that has tasks. */
export async function create(
  deps: ServiceDeps,
  actor: Actor,
  requested: ExperimentSpec,
  options: CreateOptions,
): Promise<Experiment> {
  const { cluster } = deps
  const owner = userOf(actor)
  const idempotency = idempotencyOf(owner, requested, options)
  const earlier = await earlierResult(cluster, idempotency)
  if (earlier) return earlier
  checkUnsavedTasks(cluster.state(), owner)
  const fetched = options.dryRun ? requested : await withCode(deps, actor, requested)
  const spec = await withJobScripts(deps, fetched, { ...options, owner })
  const run = () => submit(deps, actor, spec, { ...options, idempotency })
  return (spec.array && !requested.array ? scriptArrays.run(owner, run) : run()).catch((error: unknown) => {
    throw withScriptHint(error, spec)
  })
}

/** Downloads the code of a spec that passes its checks, because a job script in it can change the spec. */
async function withCode(deps: ServiceDeps, actor: Actor, requested: ExperimentSpec): Promise<ExperimentSpec> {
  if (!requested.code || requested.code.upload) return requested
  const spec = await withResume(deps, actor, await resolveSpec(deps, actor, requested))
  await waitForSpace(deps.space, spacePatienceMs)
  checkRunnable(deps.cluster.state(), spec, userOf(actor))
  const { code } = await withDownloads(deps, actor, { ...spec, localize_artifacts: undefined })
  return { ...requested, code }
}

async function submit(
  shared: ServiceDeps,
  actor: Actor,
  requested: ExperimentSpec,
  { idempotency, ...options }: CreateOptions & { idempotency: Idempotency | undefined },
): Promise<Experiment> {
  const { deps, warnings } = collectWarnings(shared)
  const { cluster, space } = deps
  const owner = userOf(actor)
  const repeated = await repeatedJob(deps, actor, requested, options.lineage)
  const spec = await withResume(deps, actor, await resolveLike(repeated, deps, actor, requested))
  await checkGpuSelection(deps, owner, spec, options.dryRun ? pendingScripts(options.input) : {})
  const matches = [
    ...(await resumeSource(deps, actor, spec)),
    ...(await inputSources(cluster, actor, requested.inputs, spec.inputs)),
  ]
  const source = matches.length ? { source_notes: matches.map(noteView) } : {}
  if (options.dryRun) {
    // Require a leader. Without one, the plan would wrongly report all nodes as unreachable.
    await cluster.barrier()
    checkQueue(cluster.state(), spec)
    checkActive(cluster.state(), owner, sizeOfSpec(spec))
    checkSubmission(cluster.state(), owner, spec)
    checkContainer(cluster.state(), spec, owner)
    checkRunnable(cluster.state(), spec, owner)
    const { quota_team } = payersFor(cluster.state(), { owner, spec })
    return {
      ...preview(spec, owner, deps),
      ...source,
      ...(quota_team && { quota_team }),
      ...(warnings.length > 0 && { warnings: warnings.map(noteView) }),
      ...(spec.resume && { resume_notes: (await resumeNotes(deps, actor, spec)).map(noteView) }),
      plan: await explainSpec(deps, actor, { id: 'dry-run', spec, owner }),
    }
  }
  await waitForSpace(space, spacePatienceMs)
  checkRunnable(cluster.state(), spec, owner)
  const earlier = repeated ?? (await continuedJob(deps, owner, spec.resume))
  const exact = await provisionSpec({ ...deps, earlier }, actor, spec)
  const id = newId((deps.now ?? Date.now)())
  const created = await cluster.propose(
    {
      type: 'workload.create',
      kind: 'experiment',
      id,
      spec: exact,
      ...(spec.resume && { resume_notes: await resumeNotes(deps, actor, exact) }),
      ...(warnings.length > 0 && { warnings }),
      owner,
      ...options.lineage,
      ...(idempotency ? { idempotency } : {}),
    },
    actor,
  )
  return { ...viewOf(cluster.state(), created.id), ...source }
}

/** Authorizes what a spec names, and pins it to its current version. Throws ProblemError `invalid_spec` or `forbidden`. */
export const resolveSpec = (deps: ServiceDeps, actor: Actor, requested: ExperimentSpec) =>
  runSteps(deps.features.resolveSteps, deps, actor, requested)

/** Like `resolveSpec`, but with the versions of the job that the spec repeats, if there is one. */
async function resolveLike(
  earlier: EarlierJob | undefined,
  deps: ServiceDeps,
  actor: Actor,
  { rerun: _, ...requested }: ExperimentSpec,
): Promise<ExperimentSpec> {
  if (!earlier) return resolveSpec(deps, actor, requested)
  const spec = await resolveSpec(deps, actor, withEarlierVersions(requested, earlier))
  return withEarlierImages(deps, spec, earlier)
}

/** Downloads the code of a resolved spec, and starts its package builds. */
export const provisionSpec = (deps: ServiceDeps, actor: Actor, resolved: ExperimentSpec) =>
  runSteps(deps.features.provisionSteps, deps, actor, resolved)

async function runSteps(
  steps: readonly SpecStep[],
  deps: ServiceDeps,
  actor: Actor,
  requested: ExperimentSpec,
): Promise<ExperimentSpec> {
  let spec = requested
  for (const step of steps) spec = (await step(deps, actor, spec)) ?? spec
  return spec
}

/** Parses a spec whose code the actor may run. Throws ProblemError `invalid_spec`. */
export async function readSpec(cluster: Cluster, actor: Actor, input: unknown): Promise<ExperimentSpec> {
  const parsed = parseSpec(input)
  if ('errors' in parsed) throw new ProblemError('invalid_spec', undefined, { errors: parsed.errors })
  await checkCode(cluster, actor, parsed.spec)
  return parsed.spec
}

/** Throws ProblemError `invalid_spec` unless the actor may run the spec's code. */
export async function checkCode(cluster: Cluster, actor: Actor, { code }: ExperimentSpec): Promise<void> {
  const upload = code?.upload
  const known = async () => upload === undefined || (await mayUseUpload(cluster, actor, upload))
  // It may have been uploaded to another agent a moment ago.
  if (!(await known())) await cluster.barrier()
  if (!(await known()))
    throw invalidSpecField(
      '/code/upload',
      'this code does not exist, or you may not run it. Upload your own code, or ask its owner to share the experiment with the level "run"',
    )
}

/** The token may allow less than its user. The user's permissions are checked again when the entry is applied. */
export async function withSecrets(
  { cluster }: ServiceDeps,
  actor: Actor,
  spec: ExperimentSpec,
  owner = userOf(actor),
): Promise<ExperimentSpec> {
  if (!spec.secrets) return spec
  await cluster.barrier()
  // Access comes first, because placing a secret reveals its kind.
  checkSecrets(cluster.state(), spec.secrets, owner, actor)
  const secrets = placedSecrets(cluster.state(), spec.secrets, owner)
  checkSecrets(cluster.state(), secrets, owner, actor)
  return { ...spec, secrets }
}

/** Refuses what a session's login may not submit, before any build starts. The state checks it again. */
export const checkSessionLimits: SpecStep = async ({ cluster }, actor, spec) =>
  checkSessionJob(cluster.state(), sessionLimitsOf(actor), { owner: userOf(actor), spec })

/** Throws unless the spec's team exists and the actor may submit for it. */
export async function checkTeam(
  { cluster }: ServiceDeps,
  actor: Actor,
  { team }: ExperimentSpec,
): Promise<void> {
  if (team === undefined) return
  // The team may have just been created through another agent.
  if (!cluster.state().teams.has(team)) await cluster.barrier()
  if (!cluster.state().teams.has(team))
    throw new ProblemError('invalid_spec', undefined, {
      errors: [fieldError('/team', invalid('notFound', { kind: 'team', name: team }))],
      hint: 'Run `submarine team list` to see all teams, or omit the team.',
    })
  if (!permits(actor, 'experiment:create', { team }))
    throw new ProblemError('forbidden', `Permission denied: you are not a member of team ${team}.`, {
      hint: 'Ask a team admin to add you with `submarine team add`.',
    })
}

/**
 * Pins imported images to their digests, because a name can move to another image before a task starts or is retried. The
 * lookup includes every acknowledged import.
 */
export async function withImportedImages(
  { cluster }: ServiceDeps,
  _actor: Actor,
  spec: ExperimentSpec,
): Promise<ExperimentSpec> {
  if (!Object.values(spec.roles).some(({ image }) => image !== undefined)) return spec
  await cluster.barrier()
  const state = cluster.state()
  const roles = Object.entries(spec.roles).map(([name, role]) => {
    const found = role.image === undefined ? undefined : imageToRun(state, role.image)
    if (found && isImageMissing(state, found.digest))
      throw missingData(`Image ${role.image}`, 'Import it again with `submarine image import`.')
    return [name, found ? { ...role, image_digest: found.digest, ...archOf(found) } : role] as const
  })
  return { ...spec, roles: Object.fromEntries(roles) }
}

/**
 * Pins the registry images of a gang, because a tag can resolve differently on each node. Without a current or last
 * digest, each node resolves the tag itself.
 */
export async function withRegistryImages(
  { cluster, digestNow, warn }: ServiceDeps,
  _actor: Actor,
  spec: ExperimentSpec,
): Promise<ExperimentSpec> {
  if (!digestNow || spec.array || tasksOfSpec(spec).length < 2) return spec
  const loose = Object.values(spec.roles).flatMap(({ image, image_digest }) =>
    image === undefined || image_digest !== undefined || isMadeOnHost(cluster.state(), image) ? [] : [image],
  )
  const ask = async (image: string) => [image, await digestNow(image, warn)] as const
  const digests = new Map(await Promise.all([...new Set(loose)].map(ask)))
  const roles = Object.entries(spec.roles).map(([name, role]) => {
    const image_digest = digests.get(role.image ?? '')
    return [name, image_digest ? { ...role, image_digest } : role] as const
  })
  return { ...spec, roles: Object.fromEntries(roles) }
}

export function viewOf(state: State, id: string): Experiment {
  const row = state.workloads.get(id)
  if (!row || row.trashed)
    throw new ProblemError('not_found', `Experiment ${id} was created, but has since been deleted.`)
  return experimentView(state, row)
}

/** Returns the experiment that a submission would create, without storing it. */
export function preview(spec: ExperimentSpec, owner: string, { now = Date.now }: ServiceDeps): Experiment {
  const id = 'dry-run'
  const tasks = tasksOfSpec(spec).map(({ role, index, resources }) => ({
    id: `${id}-${role}-${index}`,
    workload: id,
    role,
    index,
    state: 'Accepted' as const,
    reason: null,
    attempt: 0,
    node: null,
    node_name: null,
    node_unreachable_since: null,
    runtime: null,
    isolation: null,
    resources,
    gpus: [],
    exit_code: null,
    started_at: null,
    finished_at: null,
    artifacts: null,
    log: null,
    resource_version: 0,
  }))
  return {
    id,
    name: spec.name,
    owner,
    description: spec.description ?? '',
    tags: {},
    spec,
    ...scriptNotes(spec),
    state: 'Accepted',
    reason: null,
    stop_requested: false,
    created_at: new Date(now()).toISOString(),
    started_at: null,
    finished_at: null,
    ...summarizeTasks(tasks),
    tasks,
    resource_version: 0,
  }
}

let lastId = { now: -1, suffix: 0 }

/** Returns a time-ordered ID that is valid as a host, container and file name: `exp-mh2k9c3x-7f3a1c`. */
export function newId(now: number, prefix = 'exp'): string {
  // Counting up within a millisecond keeps the order of submission, which decides the newest job of a name.
  lastId = { now, suffix: now === lastId.now ? lastId.suffix + 1 : randomInt(2 ** 23) }
  return `${prefix}-${now.toString(36)}-${lastId.suffix.toString(16).padStart(6, '0')}`
}

/** Returns the digest of a spec's canonical form, so that equivalent requests match. */
function digestOf(spec: object): string {
  return createHash('sha256').update(canonical(spec)).digest('hex')
}

/** Returns JSON with sorted keys. The input is a validated spec, so its depth is small. */
function canonical(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null'
  const entries = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return `{${entries.map(([key, inner]) => `${JSON.stringify(key)}:${canonical(inner)}`).join(',')}}`
}
