import {
  type Action,
  type Actor,
  actorName,
  type AccessTarget,
  type targetKinds,
  inScope,
  isFinal,
  levelOf,
  permits,
  ProblemError,
  type UserActor,
} from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { recall, recallChildren } from '../../cluster-interface/recall.ts'
import type { ResourceRow, WorkloadRow, State, TaskRow } from '../../state/state.ts'
import { resourceId } from '../../../contract/kinds/define.ts'
import { isKindName } from '../../../contract/kinds/index.ts'
import { resourceOf, resourceRefs, resourceTarget, trashRefs } from '../../state/core/references.ts'
import { workloadTarget } from '../../state/workloads/access.ts'
import type { ProjectTables } from '../../state/workloads/projects.ts'
import { archivedWithName, withArchived } from '../workloads/archive.ts'
import { type Consistency, awaitConsistency } from '../context.ts'
import { sessionLimitsOf, userOf } from './actors.ts'
import { serversOf } from '../../state/tasks/servers.ts'
import { notOwnExperiment } from '../../../contract/workload/own-name.ts'
import { resolveId } from '../../state/resources/ownership.ts'
import { teamExcluding } from '../../../contract/api/permission.ts'
import { deniedToSession } from '../../state/users/session-login.ts'
import { sessionAllows } from '../../../contract/api/session-login.ts'
import { checkUnambiguous, type Found } from './namesakes.ts'

/** Throws unless the actor may perform the action. Every service method starts with this check. */
export function authorize(actor: Actor, action: Action, target: AccessTarget = {}): void {
  if (action === 'experiment:exec') checkGuest(actor, target)
  if (!permits(actor, action, target)) throw refusal(actor, action)
}

/** Throws ProblemError `forbidden` if a workload mounts the volume of a team that the actor is not in. */
export function checkGuest(actor: Actor, target: AccessTarget): void {
  const team = teamExcluding(actor, target)
  if (team)
    throw new ProblemError(
      'forbidden',
      `Permission denied: ${target.workload} mounts a volume of team ${team}, so only its members can enter.`,
      { hint: 'Ask a team admin to add you, or the owner to start it without that volume.' },
    )
}

/**
 * Throws ProblemError `forbidden` if a user's token cannot allow a route, whatever the request holds. A route that creates
 * an object or leaves a team needs the scope to edit instead, if it replaces an object or removes another member.
 */
export function checkScope(actor: Actor, action: Action): void {
  const orEdit = action.replace(/:(create|leave)$/, ':edit') as Action
  if (actor.kind === 'user' && !inScope(actor, action) && !inScope(actor, orEdit))
    throw refusal(actor, action)
}

function refusal(actor: Actor, action: Action): ProblemError {
  if (actor.kind === 'anonymous') return new ProblemError('unauthenticated')
  if (actor.kind === 'user' && actor.must_change)
    return new ProblemError('forbidden', 'You must change your one-time password first.', {
      hint: 'Run `submarine account passwd`, or change the password in the console.',
    })
  if (actor.kind === 'user' && actor.session && !sessionAllows(actor.session, action))
    return deniedToSession(
      action === 'endpoint:call' ? 'call endpoints, unless the session has --call-endpoints' : undefined,
    )
  if (actor.kind === 'user' && actor.scopes && permits(unscoped(actor), action, ownTarget(actor)))
    return new ProblemError(
      'forbidden',
      `Permission denied: this token does not allow ${action}. Its scopes are ${actor.scopes.join(', ')}.`,
      {
        hint: actor.session
          ? 'A session has the scopes of the token that started it. Start it again from the console.'
          : 'Use a token with a wider scope, or log in.',
      },
    )
  return new ProblemError(
    'forbidden',
    `Permission denied: ${actorName(actor)} does not have the permission ${action}.`,
  )
}

/** Authorizes the action on the actor's own objects. Lists use this, and then filter their results. */
export function authorizeOwn(actor: Actor, action: Action): void {
  authorize(actor, action, ownTarget(actor))
}

/** Returns an access target that stands for the actor's own objects. */
export function ownTarget(actor: Actor): AccessTarget {
  if (actor.kind === 'user') return { owner: actor.name }
  return actor.kind === 'task' ? { workload: actor.workload } : {}
}

/** The user behind a token, without the token's scopes. */
const unscoped = ({ scopes: _, ...actor }: UserActor): Actor => actor

export const mayRead = (state: ProjectTables, actor: Actor, row: WorkloadRow): boolean =>
  permits(actor, 'experiment:read', workloadTarget(state, row))

/**
 * Whether the actor may run code that they name by its digest alone. Its uploaders may, and so may users with at least the
 * level `run` on an experiment that uses it. The level `read` is not enough: a command of one's own can print the files.
 * The readers of a template may run its code.
 */
export async function mayUseUpload(cluster: Cluster, actor: Actor, sha256: string): Promise<boolean> {
  const state = cluster.state()
  const row = state.blobs.get(sha256)
  if (!row) return false
  // Anyone who knows a manifest can upload it, so a tree also needs its content to be the actor's.
  const isUploaded = [sha256, ...(row.tree?.blobs ?? [])].every((blob) => hasUploaded(state, actor, blob))
  if (isUploaded || (actor.kind === 'user' && actor.role === 'admin')) return true
  const templates = resourceRefs
    .find(state.resources, `blob:${sha256}`)
    .filter(({ kind }) => kind === 'template')
  if (templates.some((one) => permits(actor, 'template:read', resourceTarget(one)))) return true
  const mayRun = (each: WorkloadRow) => each.spec.code?.upload === sha256 && mayRunCodeOf(state, actor, each)
  if (state.workloads.some(mayRun)) return true
  const old = await cluster.archive().find('code', sha256, 50)
  return old.some(({ workload: experiment }) => mayRun(experiment))
}

export const hasUploaded = (state: State, actor: Actor, sha256: string): boolean =>
  state.blobs.get(sha256)?.uploaders?.includes(actorName(actor)) ?? false

/** Whether the actor may run or read the code of a workload. */
export const mayRunCodeOf = (state: ProjectTables, actor: Actor, row: WorkloadRow): boolean =>
  actor.kind === 'user' &&
  mayRead(state, actor, row) &&
  (actor.role === 'admin' || levelOf(actor, workloadTarget(state, row)) !== 'read')

/** Whether the actor's user can see the workload. If so, a missing scope gives `forbidden`, not `not_found`. */
const mayKnow = (state: ProjectTables, actor: Actor, row: WorkloadRow): boolean =>
  (row.kind === 'experiment' || !!(row.replica ?? row.build ?? row.session)) &&
  mayRead(state, actor.kind === 'user' ? unscoped(actor) : actor, row)

/** Whether the actor's user can see the resource, whatever the scopes of the token. */
export const mayKnowResource = (actor: Actor, row: ResourceRow): boolean =>
  permits(actor.kind === 'user' ? unscoped(actor) : actor, `${row.kind}:read`, resourceTarget(row))

/** The object of a permission query, as in `submarine account can-i experiment:stop experiment ID`. */
export interface ObjectRef {
  readonly kind: (typeof targetKinds)[number]
  readonly id: string
}

/** Returns the access target for an object, or undefined if it does not exist. */
export function targetOf(state: State, { kind, id }: ObjectRef, actor: Actor): AccessTarget | undefined {
  if (kind === 'team') return state.teams.has(id) ? { team: id } : undefined
  if (isKindName(kind)) {
    const resource = resourceOf(state, kind, resolveId(state, kind, resourceId(userOf(actor), id)))
    return resource && resourceTarget(resource)
  }
  const row = state.workloads.get(id)
  return row && !row.trashed ? workloadTarget(state, row) : undefined
}

/**
 * Returns the experiment with this ID or name (see `ofOneName`), and restores it from the archive if necessary. Throws
 * `not_found` both if it does not exist and if the actor may not see it. With strong consistency, a miss is retried
 * after a barrier, because another agent may have just created the experiment.
 */
export async function experimentFor(
  cluster: Cluster,
  actor: Actor,
  action: Action,
  ref: string,
  consistency: Consistency = 'strong',
): Promise<WorkloadRow> {
  const { row } = await findExperiment(cluster, actor, action, ref, consistency)
  await recall(cluster, row.id)
  if (action === 'experiment:share') await recallChildren(cluster, row.id)
  return cluster.state().workloads.get(row.id) ?? row
}

/**
 * Like `experimentFor`, but without a leader an archived experiment stays archived. `state` always contains it.
 * For `artifact:read`, it also throws like `checkUnambiguous`.
 */
export async function experimentToRead(
  cluster: Cluster,
  actor: Actor,
  action: Action,
  ref: string,
): Promise<{ row: WorkloadRow; state: () => State }> {
  const found = await findExperiment(cluster, actor, action, ref, 'strong')
  if (action === 'artifact:read') checkUnambiguous(found)
  if (cluster.status().leader !== null) await recall(cluster, found.row.id)
  const row = cluster.state().workloads.get(found.row.id)
  return row ? { row, state: () => cluster.state() } : { row: found.row, state: () => found.state }
}

/** Like `experimentFor`, but read-only. Returns the row and a state that contains it, even if it is archived. */
export async function findExperiment(
  cluster: Cluster,
  actor: Actor,
  action: Action,
  ref: string,
  consistency: Consistency,
): Promise<Found> {
  checkPresent(actor)
  const first = await lookUp(cluster, actor, ref)
  const isFound = first.rows.some((row) => action.endsWith(':read') || !isOthersName(actor, ref, row))
  if (!isFound) await awaitConsistency(cluster, consistency)
  const { rows, state } = isFound ? first : await lookUp(cluster, actor, ref)
  const meant = ofOneName(actor, action, rows)
  const [row] = meant
  if (!row) throw experimentNotFound(state, actor, ref)
  if (!action.endsWith(':read') && isOthersName(actor, ref, row)) throw notOwnExperiment(row)
  if (meant.length > 1) {
    const ids = meant.slice(0, 5).map(({ id }) => id)
    throw new ProblemError('conflict', `${meant.length} experiments are named ${ref}.`, {
      hint: `Use one of these IDs (newest first): ${ids.join(', ')}`,
    })
  }
  authorize(actor, action, workloadTarget(state, row))
  if (sessionLimitsOf(actor) && (row.replica ?? row.session) && !action.endsWith(':read'))
    throw deniedToSession('stop sessions or endpoints')
  if (row.replica && ['experiment:edit', 'experiment:share', 'experiment:delete'].includes(action))
    throw new ProblemError('conflict', `${row.id} is a replica of endpoint ${row.replica.endpoint}.`, {
      hint: 'Change the endpoint instead. See `submarine endpoint --help`.',
    })
  if (row.runs_as && action === 'experiment:exec')
    throw new ProblemError(
      'conflict',
      `Cannot enter ${row.id}: it runs as its former owner, ${row.runs_as.name}.`,
      {
        hint: 'Deploy the endpoint again first.',
      },
    )
  if (row.build && ['experiment:exec', 'experiment:share'].includes(action))
    throw new ProblemError('conflict', `${row.id} is a build, which cannot be entered or shared.`)
  const namesakes = rows
    .filter((one) => one.id !== ref && !one.session && one.owner === row.owner)
    .filter((one) => isSubmittedBy(actor, one) === isSubmittedBy(actor, row))
    .sort(newestFirst)
  return { row, state, namesakes }
}

function experimentNotFound({ trash }: State, actor: Actor, ref: string): ProblemError {
  if (actor.kind === 'task')
    return new ProblemError(
      'not_found',
      `Cannot look up experiment ${ref}: a task's token sees only its own experiment.`,
      {
        hint: 'Jobs, and sessions with --shared or --cluster, have no login. Use --input to get the outputs of another job, or use a private session.',
      },
    )
  const [entry] = (actor.kind === 'user' ? trashRefs.find(trash, `owner:${actor.name}`) : [])
    .filter(({ kind, name, detail }) => kind === 'experiment' && (name === ref || detail === ref))
    .sort((a, b) => b.deleted_at.localeCompare(a.deleted_at))
  return new ProblemError('not_found', `Experiment ${ref} not found.`, {
    ...(entry && { hint: `It is in the trash. To restore it, run \`submarine trash restore ${entry.id}\`.` }),
  })
}

/** Whether a name, and not an ID, has led to another user's experiment. That is good enough only for looking at it. */
export const isOthersName = (actor: Actor, ref: string, row: WorkloadRow): boolean =>
  actor.kind === 'user' && row.id !== ref && !isSubmittedBy(actor, row)

const isSubmittedBy = (actor: Actor, { owner, handed_over_from = owner }: WorkloadRow): boolean =>
  actor.kind === 'user' && owner === actor.name && handed_over_from === owner

/**
 * Returns the workloads that a name can mean, newest first, preferring the actor's own. Reads get the newest. Exec and stop
 * get the active ones, or else the newest. Other actions get all matches, because they must not guess.
 */
function ofOneName(actor: Actor, action: Action, rows: readonly WorkloadRow[]): WorkloadRow[] {
  const own = rows.filter((row) => isSubmittedBy(actor, row))
  const found = (own.length ? own : rows).toSorted(newestFirst)
  // A project's session often has the name of its jobs, and must not hide them.
  const jobs = found.every((row) => row.session) ? found : found.filter((row) => !row.session)
  if (action.endsWith(':read')) return jobs.slice(0, 1)
  if (!['experiment:exec', 'experiment:stop'].includes(action)) return jobs
  const live = found.filter(({ state }) => !isFinal(state))
  return live.length ? live : found.slice(0, 1)
}

/** Returns the experiments with this name or ID that the actor may see, newest first, and a state that contains them. */
export async function experimentsNamed(cluster: Cluster, actor: Actor, ref: string) {
  const { rows, state } = await lookUp(cluster, actor, ref)
  return { rows: rows.sort(newestFirst), state }
}

const newestFirst = (a: WorkloadRow, b: WorkloadRow) => (a.created_at < b.created_at ? 1 : -1)

/** Anonymous callers and users with a one-time password get that error, whatever they request. */
function checkPresent(actor: Actor): void {
  if (actor.kind !== 'system' && actor.kind !== 'node') authorize(actor, 'self:read')
  if (actor.kind === 'user' && actor.must_change) throw refusal(actor, 'experiment:read')
}

async function lookUp(
  cluster: Cluster,
  actor: Actor,
  ref: string,
): Promise<{ rows: WorkloadRow[]; state: State }> {
  const live = cluster.state()
  const byId = live.workloads.get(ref)
  if (byId) return { rows: mayKnow(live, actor, byId) ? [byId] : [], state: live }
  const archive = cluster.archive()
  const [withId, named] = await Promise.all([
    archive.find('id', ref),
    archivedWithName(cluster, actor, ref, (row) => mayKnow(live, actor, row)),
  ])
  const state = withArchived(live, withId.length ? withId : named)
  const rows = withId.length
    ? withId.map(({ workload }) => workload)
    : [...state.workloads.values()].filter((row) => row.name === ref && !row.replica && !row.build)
  return { rows: rows.filter((row) => mayKnow(live, actor, row)), state }
}

/** Returns the tasks of the experiment in rank order. */
export function tasksOf(state: State, experiment: WorkloadRow): TaskRow[] {
  return experiment.tasks.flatMap((id) => state.tasks.get(id) ?? [])
}

/** Returns the task with this ID or `role-index` name. Throws ProblemError `not_found`. */
export function taskOf(state: State, experiment: WorkloadRow, ref: string): TaskRow {
  const found = tasksOf(state, experiment).find((row) => row.id === ref || `${row.role}-${row.index}` === ref)
  if (!found) throw new ProblemError('not_found', `Task ${ref} not found in experiment ${experiment.name}.`)
  return found
}

/** Returns the nodes that may store a task's files: the node that ran it, then known replicas, then all others. */
export function nodesToAsk(state: State, task: Pick<TaskRow, 'node'>, holders: readonly string[]): string[] {
  // A removed node would count as unreachable for good.
  const writer = task.node && state.nodes.has(task.node) ? [task.node] : []
  return [...new Set([...writer, ...holders, ...serversOf(state).keys()])]
}
