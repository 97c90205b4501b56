import { holdsResources, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import {
  ownProject,
  projectByNumber,
  retainedProject,
  trashedProject,
  unusedProjectName,
} from './projects.ts'
import { resourceKey } from '../core/references.ts'
import type { State, TrackingBatchRow, TrackingRow, TrackingWrite } from '../state.ts'
import { Transaction } from '../core/transaction.ts'
import { sendAlert } from '../settings/notify.ts'
import { joinProject } from '../workloads/projects.ts'
import { hasHadGuests } from '../workloads/sharing.ts'

/** Writers must wait while the retained batches take more than this many bytes. */
export const maxBacklog = 48 << 20

const unused: TrackingRow = { last: 0, trimmed: 0, bytes: 0, usage: [], resource_version: 0 }
export const trackingOf = ({ tracking }: State): TrackingRow => tracking.get('self') ?? unused

/** Returns the retained batches after a log index, oldest first. */
export function batchesAfter(state: State, index: number): TrackingBatchRow[] {
  const batches = []
  const get = (at: number) => (at > index ? state.trackingBatches.get(String(at)) : undefined)
  for (let row = get(trackingOf(state).last); row; row = get(row.previous)) batches.push(row)
  return batches.reverse()
}

/** Returns whether a run was created in a project or moved to it after a log index, or if that is no longer known. */
export function mayHaveNewRuns(state: State, project: number, index: number): boolean {
  const isNew = (write: TrackingWrite) =>
    write.type === 'create'
      ? write.run.project === project
      : 'change' in write && write.change.project === project
  return (
    trackingOf(state).trimmed > index || batchesAfter(state, index).some(({ writes }) => writes.some(isNew))
  )
}

/** Returns the number of the newest entry that has arrived from a node's spool, or 0. */
export const forwardedBy = (state: State, node: string): number => trackingOf(state).forwarded?.[node] ?? 0

export function append(tx: Transaction, command: CommandOf<'tracking.append'>): { index: number } {
  const { bytes, spool } = command
  const head = trackingOf(tx.state)
  if (head.bytes > maxBacklog)
    throw new ProblemError('busy', 'Metrics arrive faster than the nodes can store them.')
  if (spool && spool.after !== forwardedBy(tx.state, spool.node))
    throw new ProblemError('conflict', 'These spooled writes have arrived already.')
  // A spooled write was fenced when its node acknowledged it, and must not be lost.
  const writes = command.writes.map((write) =>
    outOfDeletedProject(tx, spool ? inProject(tx, write) : fenced(tx, write)),
  )
  for (const [at, write] of writes.entries()) {
    if (write.type === 'media' && write.alert) sendAlert(tx, `alert-${tx.index}-${at}`, write.alert)
    followRun(tx, write, command.writes[at]?.sender?.task)
  }
  const forwarded = spool && { forwarded: { ...head.forwarded, [spool.node]: spool.through } }
  const batch = { previous: head.last, time: Date.parse(tx.at), bytes }
  tx.put('trackingBatches', String(tx.index), { ...batch, writes })
  tx.put('tracking', 'self', { ...head, ...forwarded, last: tx.index, bytes: head.bytes + bytes })
  return { index: tx.index }
}

/** Lets a script choose the project of its job, unless another user may control the task. */
function followRun(tx: Transaction, write: TrackingWrite, task = ''): void {
  const number = write.type === 'create' ? write.run.project : write.type === 'join' && write.change.project
  const project = number && projectByNumber(tx.state, number)
  const job = project && tx.get('workloads', tx.get('tasks', task)?.workload ?? '')
  if (job && !hasHadGuests(job)) joinProject(tx, job.id, project)
}

function fenced(tx: Transaction, { sender, ...write }: TrackingWrite): TrackingWrite {
  if (!sender) return write
  const task = tx.get('tasks', sender.task)
  return task?.attempt === sender.attempt && holdsResources(task.state) ? write : { type: 'stale' }
}

/** Applies a write to a project, or gives a new or moved run the number that its project has now. */
function inProject(tx: Transaction, write: TrackingWrite): TrackingWrite {
  if (write.type === 'project') putProject(tx, write)
  const current = (number: number) => retainedProject(tx.state, number)?.status.number ?? number
  if ('change' in write && write.change.project)
    return { ...write, change: { ...write.change, project: current(write.change.project) } }
  return write.type === 'create'
    ? { ...write, run: { ...write.run, project: current(write.run.project) } }
    : write
}

/** The project for runs that arrive after their own project was deleted, or that are restored without it. */
const recoveredTitle = 'recovered-runs'
/** Other projects have the number of their log entry, or one from 2 ** 47 on. */
const firstRecoveredNumber = 2 ** 46

/** Keeps a run out of a deleted project, where it would be purged although the deletion has never checked it. */
function outOfDeletedProject(tx: Transaction, write: TrackingWrite): TrackingWrite {
  const isDeleted = (number: number) => !projectByNumber(tx.state, number)
  if (write.type === 'edit' && write.recover_for)
    return { ...write, change: { ...write.change, project: recoveredProject(tx, write.recover_for) } }
  if ('change' in write && write.change.project && isDeleted(write.change.project)) {
    const { project: _, ...change } = write.change
    return { ...write, change }
  }
  if (write.type !== 'create' || !isDeleted(write.run.project)) return write
  const { owner, project } = write.run
  return { ...write, run: { ...write.run, project: recoveredProject(tx, owner) }, deleted_project: project }
}

/** Returns the number of a user's project for recovered runs, and creates the project if needed. */
function recoveredProject(tx: Transaction, owner: string): number {
  const known = ownProject(tx.state, owner, recoveredTitle)
  let number = known?.status.number ?? firstRecoveredNumber + tx.index * 1024
  if (!known) {
    while (projectByNumber(tx.state, number)) number++
    putProject(tx, {
      type: 'project',
      number,
      create: { owner, name: recoveredTitle, title: recoveredTitle },
      tags: {},
    })
  }
  return number
}

type ProjectWrite = Extract<TrackingWrite, { type: 'project' }>

/** Returns the state as it will be when these spooled writes have arrived. */
export function withProjects(state: State, writes: readonly ProjectWrite[], at: string): State {
  const tx = new Transaction(state, 0, at, 'system')
  for (const write of writes) putProject(tx, write)
  return tx.state
}

/** If the owner has created a project with the same title meanwhile, that one gets the number as an alias. */
function putProject(tx: Transaction, { number, create, tags }: ProjectWrite): void {
  const trashed = trashedProject(tx.state, number)
  if (trashed) {
    const { content } = trashed
    const spec = { ...content.spec, tags: { ...content.spec.tags, ...tags } }
    return void tx.put('trash', trashed.id, { ...trashed, content: { ...content, spec } })
  }
  const known = projectByNumber(tx.state, number)
  const row = known ?? (create && ownProject(tx.state, create.owner, create.title))
  const updated = { updated_at: tx.at, updated_by: tx.actor }
  if (row) {
    const spec = { ...row.spec, tags: { ...row.spec.tags, ...tags } }
    const aliases = [...(row.status.aliases ?? []), number].slice(-100)
    const status = known ? row.status : { ...row.status, aliases }
    tx.put('resources', resourceKey(row), { ...row, ...updated, version: row.version + 1, spec, status })
  } else if (create) {
    const { owner, title } = create
    const name = unusedProjectName(tx.state, owner, create.name)
    const subject = { kind: 'project', id: `${owner}/${name}` } as const
    tx.put('resources', resourceKey(subject), {
      ...subject,
      ...updated,
      owner,
      team: null,
      created_at: tx.at,
      version: 1,
      description: '',
      spec: { tags, ...(name !== title && { title }) },
      refs: [],
      past: [],
      status: { number },
      sharing: { visibility: 'private', shares: [] },
    })
    tx.event('project.created', subject, message('resource.created', { who: owner, ...subject }))
  }
}

export function trim(tx: Transaction, { index }: CommandOf<'tracking.trim'>): void {
  const head = { ...trackingOf(tx.state) }
  for (const batch of batchesAfter(tx.state, 0)) {
    if (batch.resource_version > index) break
    tx.delete('trackingBatches', String(batch.resource_version))
    head.trimmed = batch.resource_version
    head.bytes -= batch.bytes
  }
  tx.put('tracking', 'self', head)
}

export function setUsage(tx: Transaction, { usage }: CommandOf<'tracking.usage'>): void {
  tx.put('tracking', 'self', { ...trackingOf(tx.state), usage })
}
