import { holdsResources, limits, ProblemError } from '../../../contract/index.ts'
import { resourcesPerUser } from '../../../contract/kinds/define.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../state/commands.ts'
import type { NotebookCommand, Sender } from './commands.ts'
import { resourceKey, resourceOf, resourceRefs } from '../../state/core/references.ts'
import { type ResourceRow, theCluster } from '../../state/state.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import { grantLogin } from '../../state/users/session-jobs.ts'
import { put } from '../../state/resources/rules.ts'
import { requestStop } from '../../state/workloads/status.ts'
import { create } from '../../state/workloads/rules.ts'
import { notebooksIn, type NotebookStatus, type SessionRow, sessionsOf } from './state.ts'
import { hasUnreviewedShares, isReserved, resolveId } from '../../state/resources/ownership.ts'
import { earlierFilesTarget } from '../../../contract/notebooks/workspace.ts'
import { workspaceOf } from '../../state/volumes/workspaces.ts'
import { liftHomeSize, withWorkspace } from './rules/workspace-volume.ts'
import { suspendIdle } from '../../state/tasks/eviction.ts'
import { canSuspend } from '../../state/tasks/suspended.ts'

export const notebookRules: Rules<NotebookCommand> = {
  'session.create': createSession,
  'session.attach': attach,
  'workspace.save': save,
  'workspace.move': move,
  'workspace.idle': idle,
  'workspace.report': report,
}

/** No session can have this name. */
const tensorBoardOrigin = ':tensorboard'

function createSession(tx: Transaction, command: CommandOf<'session.create'>): void {
  const { id, owner, spec, shared, tensorboard, warnings, options } = command
  const { name } = spec
  if (
    sessionsOf(tx.state, 'active').some(
      (row) => row.owner === owner && row.name === name && !row.stop_requested,
    )
  )
    throw new ProblemError('conflict', `You already have a session named ${name}.`, {
      hint: `Open it with \`submarine notebook open ${name}\`, stop it, or choose another name.`,
    })
  const startsAfresh =
    command.workspace &&
    !workspaceOf(tx.state, owner, { session: name, shared }) &&
    !spec.inputs?.some(({ target }) => target === earlierFilesTarget)
  create(tx, {
    type: 'workload.create',
    kind: 'session',
    id,
    spec: withWorkspace(tx, command),
    owner,
    warnings,
  })
  const workspace = shared
    ? `shared:${name}`
    : (command.workspace ?? spec.code ?? spec.cluster)
      ? `code:${name}`
      : 'home'
  if (workspace === 'home' && !tensorboard) liftHomeSize(tx, owner)
  // Every user of a shared session can serve pages from it, so it must not have the origin of the owner's other sessions.
  // The same holds for TensorBoard, which shows the files of other users.
  const session = tensorboard
    ? { shared, workspace: `code:${name}`, origin: originOf(tx, owner, tensorBoardOrigin), tensorboard }
    : { shared, workspace, origin: originOf(tx, owner, shared ? name : ''), ...(options && { options }) }
  const sharing = { visibility: 'private' as const, shares: [] }
  tx.put('workloads', id, { ...tx.getOrThrow('workloads', id, 'session'), session, sharing })
  if (startsAfresh) detachNotebooks(tx, id)
  grantLogin(tx, id)
  const namesake = ownNotebook(tx, owner, name)
  if (!shared && !tensorboard && namesake && !hasUnreviewedShares(namesake))
    attach(tx, { type: 'session.attach', id, notebook: name })
}

/** The notebooks of a deleted workspace stay stored, but must not appear in the next project of that name. */
function detachNotebooks(tx: Transaction, id: string): void {
  for (const document of notebooksIn(
    tx.state,
    tx.getOrThrow('workloads', id, 'session') as SessionRow,
  ).values())
    locate(tx, document, { workspace: null, path: null })
}

function originOf(tx: Transaction, owner: string, name: string): number {
  const cluster = tx.getOrThrow('cluster', theCluster, 'cluster')
  const { session_origins: all = [] } = cluster
  const key = `${owner}/${name}`
  if (all.includes(key)) return all.indexOf(key)
  const own = all.filter((one) => one.startsWith(`${owner}/`)).map((one) => one.slice(owner.length + 1))
  if (all.length >= limits.sessionOrigins || (name && own.length >= limits.sessionOriginsPerUser))
    throw new ProblemError('limit_exceeded', 'No browser origin is left for this session.', {
      hint: `Use the name of one of your earlier shared sessions: ${own.filter((one) => one && one !== tensorBoardOrigin).join(', ') || 'none'}.`,
    })
  tx.put('cluster', theCluster, { ...cluster, session_origins: [...all, key] })
  return all.length
}

function ownNotebook({ state }: Transaction, owner: string, name: string): ResourceRow | undefined {
  const row = resourceOf(state, 'notebook', resolveId(state, 'notebook', `${owner}/${name}`))
  return row?.owner === owner ? row : undefined
}

function attach(tx: Transaction, { id, notebook }: CommandOf<'session.attach'>): void {
  const row = tx.getOrThrow('workloads', id, 'session') as SessionRow
  const document = ownNotebook(tx, row.owner, notebook)
  if (!document) throw new ProblemError('not_found', `Notebook ${row.owner}/${notebook} not found.`)
  const present = notebooksIn(tx.state, row)
  if ([...present.values()].some((one) => one.id === document.id)) return
  const path = `${unique(notebook, (name) => present.has(`${name}.ipynb`))}.ipynb`
  locate(tx, document, { workspace: row.session.workspace, path })
}

/** Adds a version to the notebook at a path, and creates the notebook if there is none. */
function save(tx: Transaction, command: CommandOf<'workspace.save'>): void {
  const { path, content } = command
  const row = senderOf(tx, command)
  const before = notebooksIn(tx.state, row).get(path)
  const { id = newId(tx, row, path), version = 0, description = '', spec } = before ?? {}
  if (spec?.content === content) return
  if (!before && row.session.shared) checkSharedCount(tx, row.owner)
  put(tx, {
    type: 'resource.put',
    kind: 'notebook',
    id,
    version: version + 1,
    team: null,
    description,
    spec: { ...spec, content },
  })
  const saved = {
    ...tx.getOrThrow('resources', `notebook:${id}`, 'notebook'),
    updated_by: `session ${row.name}`,
  }
  locate(tx, saved, { workspace: row.session.workspace, path })
}

/** A notebook outlives the deletion of its file. It takes the file's new name, unless other users know the old one. */
function move(tx: Transaction, command: CommandOf<'workspace.move'>): void {
  const { from, to } = command
  const row = senderOf(tx, command)
  const present = notebooksIn(tx.state, row)
  for (const [old, document] of present) {
    if (old !== from && !old.startsWith(`${from}/`)) continue
    const path = to === null ? null : to + old.slice(from.length)
    if (!path?.endsWith('.ipynb') || path.length > 1024 || present.has(path)) {
      locate(tx, document, { workspace: null, path: null })
      continue
    }
    const { visibility, shares } = document.sharing
    const isRenamed = nameOf(path) !== nameOf(old) && visibility === 'private' && !shares.length
    if (isRenamed) tx.delete('resources', resourceKey(document))
    const id = isRenamed ? newId(tx, row, path) : document.id
    locate(tx, { ...document, id }, { ...document.status, path })
  }
}

function idle(tx: Transaction, command: CommandOf<'workspace.idle'>): void {
  const { attempt, stops_in_seconds: seconds } = command
  const row = senderOf(tx, command)
  const task = tx.getOrThrow('tasks', command.task, 'task')
  if (row.stop_requested || task.suspension) return
  const reason = { code: 'idle', text: message('end.session_idle') }
  if (seconds === 0 && suspendIdle(tx, task, reason)) {
    const current = tx.getOrThrow('workloads', row.id, 'session')
    return tx.put('workloads', row.id, { ...current, session: { ...row.session, warning: null } })
  }
  const stops_at = new Date(Date.parse(tx.at) + (seconds ?? 0) * 1000).toISOString()
  const session = {
    ...row.session,
    warning: seconds === null ? null : { attempt, stops_at },
    was_idle: seconds === 0,
  }
  if (seconds === 0) return requestStop(tx, { ...row, session }, reason)
  tx.put('workloads', row.id, { ...row, session })
  if (seconds)
    tx.record(
      'session.idle',
      { kind: 'session', id: row.id },
      { name: row.name, seconds, ...(canSuspend(tx.state, task) && { suspends: true }) },
    )
}

function report(tx: Transaction, command: CommandOf<'workspace.report'>): void {
  const row = senderOf(tx, command)
  tx.put('workloads', row.id, { ...row, session: { ...row.session, notes: command.notes } })
}

/** An attempt that was given up as lost must not overwrite what its replacement has saved. */
function senderOf(tx: Transaction, { task: id, attempt }: Sender): SessionRow {
  const task = tx.getOrThrow('tasks', id, 'task')
  if (task.attempt !== attempt || !holdsResources(task.state))
    throw new ProblemError('stale_attempt', `Attempt ${attempt} of ${id} is not running.`)
  return tx.getOrThrow('workloads', task.workload, 'session') as SessionRow
}

const locate = (tx: Transaction, row: ResourceRow, status: NotebookStatus) =>
  tx.put('resources', resourceKey(row), { ...row, status })

const nameOf = (path: string) =>
  path
    .slice(path.lastIndexOf('/') + 1)
    .replace(/(\.ipynb){1,700}$/, '')
    .replaceAll(/[^\w.-]+/g, '-')
    .slice(0, 58)
    .replaceAll(/^[._-]+|(?<![._-])[._-]+$/g, '') || 'unnamed'

/** A guest must not claim a name that the owner may later use for a private notebook. */
function newId(tx: Transaction, { owner, name, session }: SessionRow, path: string): string {
  const wanted = session.shared ? nameOf(`shared.${name.slice(0, 20)}.${nameOf(path)}`) : nameOf(path)
  return unique(
    `${owner}/${wanted}`,
    (id) =>
      isReserved(tx.state, 'notebook', id, owner) ||
      !!resourceOf(tx.state, 'notebook', resolveId(tx.state, 'notebook', id, owner)),
  )
}

/** Guests must not use up the owner's limit of notebooks. */
function checkSharedCount(tx: Transaction, owner: string): void {
  const own = resourceRefs.find(tx.state.resources, `owner:${owner}`)
  if (own.filter(({ id }) => id.startsWith(`${owner}/shared.`)).length >= resourcesPerUser / 2)
    throw new ProblemError(
      'limit_exceeded',
      `The shared sessions of ${owner} have created too many notebooks.`,
      {
        hint: 'Delete some with `submarine notebook delete NAME`.',
      },
    )
}

function unique(wanted: string, isTaken: (name: string) => boolean): string {
  let name = wanted
  for (let number = 2; isTaken(name); number++) name = `${wanted}-${number}`
  return name
}
