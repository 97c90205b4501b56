import { type Actor, isFinal, permits, ProblemError, type RoleSpec } from '../../../contract/index.ts'
import { resourceId } from '../../../contract/kinds/define.ts'
import { message, reasonView } from '../../../contract/messages/cluster.ts'
import { editorOf } from '../../../contract/notebooks/editors.ts'
import type { Session, SessionInput } from '../../../contract/notebooks/session.ts'
import { userOf } from '../../api/access/actors.ts'
import type { State, TaskRow } from '../../state/state.ts'
import { sharingOf } from '../../state/resources/visibility.ts'
import { authorize, authorizeOwn, checkGuest, mayRead } from '../../api/access/authorize.ts'
import type { AuditService } from '../../api/cluster/audit.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../../api/context.ts'
import { findResource } from '../../api/resources.ts'
import { collectWarnings } from '../../api/workloads/warnings.ts'
import { newId } from '../../api/workloads/submit.ts'
import { forecastOf } from './forecast.ts'
import { withLastOptions, withReuseHint } from './reuse.ts'
import { sessionSpec, sessionStart } from './session-spec.ts'
import {
  conflictsOf,
  notebooksIn,
  type SessionRow,
  sessionsOf,
  warningsOf,
  workspaceVolumeOf,
} from './state.ts'
import { resolveId } from '../../state/resources/ownership.ts'
import { noteView } from '../../api/views.ts'
import { idleStopAt } from '../../state/tasks/idle.ts'
import { handedOverWarning } from './workspace-start.ts'
import { workloadTarget } from '../../state/workloads/access.ts'
import { isAbandoned, shownReason } from '../../state/tasks/suspended.ts'
import { wakeSession } from './wake.ts'

/** A private session opens only for its owner, also if the actor is an admin. */
export const mayOpen = (state: State, actor: Actor, row: SessionRow): boolean =>
  (row.session.shared || row.owner === userOf(actor)) &&
  permits(actor, 'experiment:exec', workloadTarget(state, row))

/** Starts, lists and opens sessions. The experiment routes stop and share them. */
export class SessionService {
  readonly #deps: ServiceDeps
  readonly #audit: AuditService

  constructor(deps: ServiceDeps, audit: AuditService) {
    this.#deps = deps
    this.#audit = audit
  }

  async create(actor: Actor, given: SessionInput): Promise<Session> {
    const { cluster, now = Date.now } = this.#deps
    authorize(actor, 'experiment:create')
    authorizeOwn(actor, 'notebook:edit')
    await cluster.barrier()
    const named = { id: newId(now(), 'ses'), owner: userOf(actor) }
    const { input, reused } = await withLastOptions(this.#deps, named.owner, given)
    const chosen = await sessionStart(this.#deps, actor, named.owner, input).catch((error: unknown) => {
      throw withReuseHint(error, reused)
    })
    const handedOver = handedOverWarning(cluster.state(), named.owner, input)
    try {
      const { deps, warnings } = collectWarnings(this.#deps)
      if (handedOver) deps.warn?.(handedOver)
      const resolved = await sessionSpec(deps, actor, { ...named, ...chosen }, input)
      await cluster.propose(
        { type: 'session.create', ...named, ...resolved, shared: input.shared, warnings },
        actor,
      )
    } catch (error) {
      throw withReuseHint(error, reused)
    }
    const row = cluster.state().workloads.get(named.id) as SessionRow
    const warnings = warningsOf(row.name, await forecastOf(this.#deps, row, chosen.start?.volume))
    warnings.push(...(row.warnings ?? []).map(noteView))
    return {
      ...sessionView(cluster.state(), row),
      reused,
      ...(warnings.length > 0 && { warnings }),
    }
  }

  async list(actor: Actor, consistency: Consistency): Promise<{ items: Session[] }> {
    const rows = await this.#visible(actor, consistency)
    const shown = rows.slice(0, rows.filter(({ state }) => !isFinal(state)).length + 20)
    return { items: shown.map((row) => this.#view(actor, row)) }
  }

  async get(actor: Actor, ref: string, consistency: Consistency): Promise<Session> {
    const row = await this.#find(actor, ref, consistency)
    return this.#view(actor, row)
  }

  /** Only the owner can restore conflict copies, so only the owner is told of them. */
  #view(actor: Actor, row: SessionRow): Session {
    const state = this.#deps.cluster.state()
    const copies = row.owner === userOf(actor) && !isFinal(row.state) ? conflictsOf(state, row) : []
    const conflicts = copies.map(({ use, generation, node_name, tree }) => ({
      volume: use.name,
      id: generation,
      node: node_name,
      saved: tree !== null,
    }))
    // The warnings name files, which only those who can enter the session may see.
    const warnings = mayOpen(state, actor, row) ? warningsOf(row.name, row.session.notes ?? []) : []
    warnings.push(...(row.warnings ?? []).map(noteView))
    warnings.push(...(row.model_notes ?? []).filter(({ key }) => key !== 'hub.mounted').map(noteView))
    return {
      ...sessionView(state, row),
      ...(warnings.length > 0 && { warnings }),
      ...(conflicts.length > 0 && { conflicts }),
    }
  }

  /** Authorizes a visit. Returns the session, and the path of the page to show first. */
  async open(
    actor: Actor,
    ref: string,
    { notebook, port }: { notebook?: string | undefined; port?: number | undefined } = {},
  ): Promise<{ row: SessionRow; page: string }> {
    const { cluster } = this.#deps
    const row = await this.#find(actor, ref, 'strong')
    const { id, owner, name } = row
    checkGuest(actor, workloadTarget(cluster.state(), row))
    if (!mayOpen(this.#deps.cluster.state(), actor, row) || (notebook && owner !== userOf(actor)))
      throw new ProblemError(
        'forbidden',
        `Permission denied: ${owner} has not let you into session ${name}.`,
        {
          hint: 'The owner can let you into a shared session with `submarine notebook invite`.',
        },
      )
    if (row.stop_requested || isFinal(row.state))
      throw new ProblemError('conflict', `Session ${name} is not running.`, {
        hint: 'Start it with `submarine notebook start`.',
      })
    if (port && row.session.tensorboard)
      throw new ProblemError('conflict', `Session ${name} is a TensorBoard, which has no other ports.`, {
        hint: 'Open it without a port.',
      })
    if (notebook && !row.session.tensorboard) {
      authorizeOwn(actor, 'notebook:edit')
      const wanted = findResource(actor, cluster.state(), 'notebook', notebook)
      // A notebook that is already there opens without a leader.
      if (![...notebooksIn(cluster.state(), row).values()].some((one) => one.id === wanted.id))
        await cluster.propose({ type: 'session.attach', id, notebook }, actor)
    }
    const text = message('audit.session_link', { name })
    await this.#audit.note(actor, { action: 'session.open', object: { kind: 'session', id }, text })
    await wakeSession(cluster, actor, row)
    if (port) return { row, page: `proxy/${port}/` }
    if (sessionView(cluster.state(), row).editor !== 'jupyterlab') return { row, page: '' }
    const [path] =
      [...notebooksIn(cluster.state(), row)].find(
        ([, one]) => one.id === resolveId(cluster.state(), 'notebook', `${owner}/${notebook ?? name}`),
      ) ?? []
    return {
      row,
      page: path ? `lab/tree/${path.toWellFormed().split('/').map(encodeURIComponent).join('/')}` : 'lab',
    }
  }

  /** Active sessions come first, and then the newest. */
  async #visible(actor: Actor, consistency: Consistency): Promise<SessionRow[]> {
    const { cluster } = this.#deps
    authorizeOwn(actor, 'experiment:read')
    await awaitConsistency(cluster, consistency)
    const all = [...sessionsOf(cluster.state(), 'ended'), ...sessionsOf(cluster.state(), 'active')]
    return all.reverse().filter((row) => mayRead(cluster.state(), actor, row))
  }

  async #find(actor: Actor, ref: string, consistency: Consistency): Promise<SessionRow> {
    const rows = await this.#visible(actor, consistency)
    const row = rows.find(
      ({ id, owner, name }) => id === ref || `${owner}/${name}` === resourceId(userOf(actor), ref),
    )
    if (row) return row
    throw new ProblemError('not_found', `Session ${ref.slice(0, 130)} not found.`, {
      hint: "See `submarine notebook sessions`. Write another user's session as OWNER/NAME.",
    })
  }
}

export function sessionView(cluster: State, row: SessionRow): Session {
  const { tasks, nodes } = cluster
  const { id, name, owner, created_at, session } = row
  const task = tasks.get(row.tasks[0] ?? '') as TaskRow
  const { environment, image = null, resources, defaulted, command } = row.spec.roles[task.role] as RoleSpec
  const editor = editorOf(command)
  const volume = workspaceVolumeOf(row.spec)
  const node = nodes.get(task.node ?? '')
  const isLost = !!node?.unreachable_since && !isFinal(row.state)
  const state = stateOf(row, task, task.server?.ready === true && !isLost && !task.saving)
  const reason = session.was_idle
    ? { code: 'idle', text: message('end.session_idle') }
    : isLost
      ? {
          code: 'node_unreachable',
          text: message(task.lease_waived ? 'session.node_awaited' : 'session.node_lost', {
            node: node.name,
          }),
        }
      : shownReason(task)
  const stops = [
    session.warning?.attempt === task.attempt && session.warning.stops_at,
    new Date(idleStopAt(cluster, task) ?? NaN).toJSON(),
  ].flatMap((at) => at || [])
  return {
    id,
    name,
    owner,
    state,
    resources,
    defaulted,
    created_at,
    ...(editor && { editor }),
    shared: session.shared,
    workspace: session.workspace,
    ...(volume && { volume }),
    ...(session.tensorboard && { tensorboard: [...session.tensorboard] }),
    sharing: sharingOf(row),
    reason: reasonView(reason),
    node: node?.name ?? null,
    ...(row.spec.cluster && { cluster: row.spec.cluster }),
    environment: environment ?? image,
    stops_at: state === 'ready' ? (stops.sort()[0] ?? null) : null,
  }
}

function stateOf({ state, stop_requested }: SessionRow, task: TaskRow, isReady: boolean): Session['state'] {
  if (isFinal(state)) return state === 'Failed' ? 'failed' : 'stopped'
  if (stop_requested) return 'stopping'
  if (isAbandoned(task)) return task.evict?.then === 'queue' ? 'pending' : 'stopping'
  if (task.suspension?.phase === 'resuming') return 'starting'
  if (task.suspension) return task.suspension.wanted ? 'pending' : 'suspended'
  if (state === 'Accepted' || state === 'Queued') return 'pending'
  return isReady ? 'ready' : 'starting'
}
