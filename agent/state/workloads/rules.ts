import {
  type ExperimentPatch,
  invalidField,
  isFinal,
  mostTags,
  ProblemError,
  type StoredReason,
} from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { sameMessage } from '../../../contract/messages/catalog.ts'
import type { CommandOf, Results } from '../commands.ts'
import { useVersions } from '../resources/history.ts'
import { checkModels } from '../resources/models.ts'
import { tasksOfSpec } from './spec-tasks.ts'
import { descendantsOf } from '../core/references.ts'
import type { WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { awaitJobs } from './after.ts'
import { use as useUpload } from '../storage/blobs.ts'
import { addChild } from './children.ts'
import { boundedPause } from '../tasks/end-attempt.ts'
import { waits, workloadFor } from '../tasks/gangs.ts'
import { replayOf } from '../core/idempotency.ts'
import { awaitKernels, useKernels } from '../images/kernel-use.ts'
import { bytesOfRow, checkActive, sizeOfSpec } from './limits.ts'
import { checkQueue } from '../scheduling/admission.ts'
import { checkSessionJob } from '../users/session-jobs.ts'
import { deniedToSession } from '../users/session-login.ts'
import { checkSecrets } from '../users/secret-access.ts'
import { defaultQueue, queueOf } from './queries.ts'
import { checkContainer } from '../settings/policy.ts'
import { checkSubmission } from '../storage/storage.ts'
import { checkOwnTeam } from '../users/teams.ts'
import { workloadVersion, updateStatus, requestStop, tasksOf, workloadEvent } from './status.ts'
import { checkVersion } from '../core/versions.ts'
import { checkVolumes, ensureHome } from '../volumes/volume-use.ts'
import { dataUploadsOf } from '../scheduling/datasets.ts'
import { trailOf } from '../users/token-trail.ts'
import { accountMark } from '../../migrations/rows/workloads.ts'
import { volumeTeamsOf } from '../volumes/team-volumes.ts'
import { withQuotaTeam } from '../quotas/quota-team.ts'
import { projectMark } from './projects.ts'
import { wantsGpu } from '../tasks/suspended.ts'

/** Ten seconds save no checkpoint of a real model. Sessions and endpoints write none, and should free their GPUs soon. */
const gpuGraceSeconds = 120

export function create(
  tx: Transaction,
  {
    id,
    kind,
    parent,
    child,
    flow,
    spec,
    owner,
    idempotency,
    resume_notes,
    warnings,
  }: CommandOf<'workload.create'>,
): Results['workload.create'] {
  const earlier = replayOf(tx, idempotency, id)
  if (earlier !== undefined) return { id: earlier, made: false }
  if (tx.get('workloads', id)) throw new ProblemError('conflict', `The ID ${id} already exists.`)
  if (parent !== undefined) checkParent(tx, parent)
  if (kind !== 'check') checkQueue(tx.state, spec)
  if (tx.actor.startsWith('user:')) {
    checkActive(tx.state, owner, { ...sizeOfSpec(spec), bytes: bytesOfRow({ spec, ...(flow && { flow }) }) })
    checkSubmission(tx.state, owner, spec)
  }
  // The cluster writes the spec of a build itself, for a job that has passed these checks.
  if (kind === 'experiment') checkSessionJob(tx.state, tx.credentials.session, { owner, spec })
  else if (kind !== 'build' && tx.credentials.session) throw deniedToSession(`start a ${kind}`)
  useSpec(tx, spec, owner)
  const tasks = tasksOfSpec(spec).map((task) => addTask(tx, id, task))
  const row: Omit<WorkloadRow, 'resource_version'> = {
    id,
    kind,
    ...(parent === undefined ? {} : { parent }),
    name: spec.name,
    owner,
    // A replica stops with its endpoint.
    ...(kind !== 'replica' && trailOf(tx)),
    spec,
    state: 'Accepted',
    reason: null,
    stop_requested: false,
    created_at: tx.at,
    started_at: null,
    finished_at: null,
    tasks,
    ...volumeTeamsOf(tx.state, spec, owner),
    ...(parent && child && addChild(tx, parent, child, spec.team)),
    ...(flow && { flow, state: 'Running', started_at: tx.at }),
    ...(resume_notes && { resume_notes }),
    ...(!!warnings?.length && { warnings }),
    ...(spec.description ? { description: spec.description } : {}),
    ...accountMark(tx.state),
    ...(kind === 'experiment' && projectMark(tx.state, { owner, spec, ...(parent && { parent }) })),
    ...defaultsOf(tx, { kind, spec, ...(flow && { flow }) }),
  }
  tx.put('workloads', id, withQuotaTeam(tx.state, row))
  workloadEvent(tx, { kind, id }, 'accepted', message('workload.accepted', { who: owner, name: spec.name }))
  awaitJobs(tx, { id })
  awaitKernels(tx, { id })
  return { id, made: true }
}

/** Checks that the owner may use everything that a spec names, and marks it as used. */
export function useSpec(tx: Transaction, spec: WorkloadRow['spec'], owner: string): void {
  checkOwnTeam(tx, owner, spec.team)
  checkContainer(tx.state, spec, owner)
  checkSecrets(tx.state, spec.secrets, owner)
  if (spec.code?.upload) useUpload(tx, spec.code.upload)
  for (const sha256 of dataUploadsOf(spec)) useUpload(tx, sha256)
  checkVolumes(tx.state, spec, owner)
  checkModels(tx.state, spec, owner)
  useKernels(tx, spec)
  useVersions(tx, spec)
  ensureHome(tx, spec, owner)
}

/** Returns the time limit and the grace period that apply if the spec has none. */
export function defaultsOf(
  tx: Transaction,
  { kind, spec, flow }: Pick<WorkloadRow, 'kind' | 'spec' | 'flow'>,
) {
  const usual = queueOf(tx.state, spec.queue ?? defaultQueue).default_runtime_seconds
  const isGpuJob = kind === 'experiment' && Object.values(spec.roles).some(({ resources }) => resources.gpu)
  return {
    // A server is not a job that ends, so only the queue's maximum applies to it.
    ...(usual === null || flow !== undefined || kind === 'replica' || kind === 'session'
      ? {}
      : { usual_limit_seconds: usual }),
    ...(isGpuJob && { default_grace_seconds: gpuGraceSeconds }),
  }
}

/** A child that is created after its parent was stopped would never be stopped itself. */
function checkParent(tx: Transaction, id: string): void {
  const { stop_requested, state } = tx.getOrThrow('workloads', id, 'workload')
  if (stop_requested || isFinal(state))
    throw new ProblemError('conflict', `The parent workload ${id} is stopping or has finished.`)
}

function addTask(tx: Transaction, workload: string, task: ReturnType<typeof tasksOfSpec>[number]): string {
  const id = `${workload}-${task.role}-${task.index}`
  tx.put('tasks', id, {
    id,
    workload,
    ...task,
    state: 'Accepted',
    reason: null,
    attempt: 0,
    node: null,
    runtime: null,
    gpus: [],
    token_sha256: null,
    exit_code: null,
    started_at: null,
    finished_at: null,
    artifacts: null,
    log: null,
    metrics: null,
  })
  return id
}

/** A merge patch (RFC 7396). One that changes nothing leaves the version as it is. */
export function edit(tx: Transaction, { id, patch, if_version }: CommandOf<'workload.edit'>): void {
  const workload = tx.getOrThrow('workloads', id, 'workload')
  checkVersion(id, workloadVersion(workload, tasksOf(tx, workload)), if_version)
  const { pinned = !!workload.pinned } = patch
  if (pinned !== !!workload.pinned) {
    tx.put('workloads', id, { ...workload, pinned })
    const text = message(pinned ? 'workload.pinned' : 'workload.unpinned', {
      who: tx.who,
      name: workload.name,
    })
    workloadEvent(tx, workload, 'edited', text)
  }
  const { description = '', tags = {} } = workload
  const next = {
    pinned,
    description: patch.description === undefined ? description : (patch.description ?? ''),
    tags: mergedTags(tags, patch.tags),
  }
  const changed = [
    ...(next.description === description ? [] : ['description']),
    ...(sameTags(next.tags, tags) ? [] : ['tags']),
  ]
  if (!changed.length) return
  const bytes = bytesOfRow({ ...workload, ...next }) - bytesOfRow(workload)
  if (bytes > 0) checkActive(tx.state, workload.owner, { workloads: 0, tasks: 0, bytes })
  tx.put('workloads', id, { ...workload, ...next })
  workloadEvent(
    tx,
    workload,
    'edited',
    message('resource.edited', { who: tx.who, name: workload.name, fields: changed.map((field) => [field]) }),
  )
}

type Tags = NonNullable<WorkloadRow['tags']>

function mergedTags(tags: Tags, patch: ExperimentPatch['tags']): Tags {
  if (patch === undefined) return tags
  const merged = new Map(patch === null ? [] : Object.entries(tags))
  for (const [key, value] of Object.entries(patch ?? {}))
    if (value === null) merged.delete(key)
    else merged.set(key, value)
  if (merged.size > mostTags)
    throw invalidField('/tags', `expected at most ${mostTags} tags in total, got ${merged.size}`)
  return Object.fromEntries(merged)
}

function sameTags(a: Tags, b: Tags): boolean {
  const keys = Object.keys(a)
  return (
    keys.length === Object.keys(b).length && keys.every((key) => Object.hasOwn(b, key) && a[key] === b[key])
  )
}

export function stop(tx: Transaction, { id, force, reason }: CommandOf<'workload.stop'>): void {
  const workload = tx.getOrThrow('workloads', id, 'workload')
  if (isFinal(workload.state))
    throw new ProblemError('conflict', `${workload.name} has already finished (${workload.state}).`, {
      hint: 'There is nothing left to stop.',
    })
  for (const row of [workload, ...descendantsOf(tx.state, id)])
    if (!isFinal(row.state)) stopOne(tx, row, force, reason)
}

function stopOne(tx: Transaction, workload: WorkloadRow, force = false, reason?: StoredReason): void {
  const marked = force ? { ...workload, kill_requested: true } : workload
  if (force) tx.put('workloads', workload.id, marked)
  if (workload.stop_requested) return
  workloadEvent(
    tx,
    workload,
    'stop_requested',
    message('workload.stop_requested', { who: tx.who, name: workload.name }),
  )
  requestStop(tx, marked, reason ?? { code: 'stopped', text: message('end.stopped_by', { who: tx.who }) })
}

/** Records the pending reason on the pending tasks of a workload. */
export function queue(tx: Transaction, { id, reason }: CommandOf<'workload.wait'>): void {
  const workload = tx.getOrThrow('workloads', id, 'workload')
  for (const task of tasksOf(tx, workload).filter(wantsGpu))
    if (!sameReason(task.reason, reason)) tx.put('tasks', task.id, { ...task, reason })
  const waiting = tasksOf(tx, workload).filter(waits)
  const unchanged = waiting.every((task) => task.state === 'Queued' && sameReason(task.reason, reason))
  const first = waiting[0]
  if (!first || unchanged) return
  for (const task of waiting) {
    const bounded = boundedPause(tx, workloadFor(tx, task), task)
    tx.put('tasks', task.id, { ...task, ...bounded, state: 'Queued', reason })
  }
  tx.put('workloads', id, { ...workload, reason })
  updateStatus(tx, id)
  // A state change has its own event. Otherwise record only a new cause, because the numbers in a reason change often.
  const isNew = first.state !== 'Queued' || first.reason?.code !== reason.code
  if (isNew && tx.get('workloads', id)?.state === workload.state)
    workloadEvent(
      tx,
      workload,
      'queued',
      message('workload.state', { name: workload.name, state: 'Queued', cause: reason.text }),
      reason,
    )
}

const sameReason = (a: StoredReason | null, b: StoredReason) =>
  a?.code === b.code && sameMessage(a.text, b.text)
