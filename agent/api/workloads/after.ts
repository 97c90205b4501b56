// Checks the spec field `after`, and ends the waits. See docs/design/scheduling.md#waits-and-edits.
import {
  type Actor,
  invalidSpecField,
  isFinal,
  ProblemError,
  type StoredReason,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import { sameMessage } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Controller } from '../../controllers/controller.ts'
import { awaitedBy, endStateOf, firstActive } from '../../state/workloads/awaited.ts'
import { type CommandOf, system } from '../../state/commands.ts'
import { workloadRefs } from '../../state/core/references.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { withinSession } from '../../state/users/session-login.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import { resumeNotes } from './resume/checks.ts'
import { recall } from '../../cluster-interface/recall.ts'
import { findSource } from './resume/source.ts'
import { mayRead } from '../access/authorize.ts'
import type { ServiceDeps, SpecStep } from '../context.ts'
import { stateWith } from './archive.ts'
import { findNamed, finalInputs } from './inputs.ts'
import { failureReason, waitingReason } from '../../state/workloads/wait-reasons.ts'

/** Replaces the names in `after` by IDs. */
export const withAfter: SpecStep = async (deps, actor, spec) =>
  spec.after && { ...spec, after: [...new Set(await resolveAfter(deps, actor, spec.after))] }

/** Returns the ID for each name or ID. Throws ProblemError `invalid_spec` for a job that is unknown or cannot succeed. */
export async function resolveAfter(
  deps: ServiceDeps,
  actor: Actor,
  refs: readonly string[],
): Promise<string[]> {
  await deps.cluster.barrier()
  const ids: string[] = []
  for (const [at, ref] of refs.entries()) {
    const refuse = (why: string, hint = 'Choose a job from `submarine ps -a`.') =>
      invalidSpecField(`/after/${at}`, why, hint)
    const { row, state } = await findNamed(deps, actor, 'experiment:read', ref, refuse)
    const label = `${row.name} (${row.id})`
    if (row.kind !== 'experiment') throw refuse(`${label} is a ${row.kind}, not a job`)
    if (row.spec.restart === 'always') throw refuse(`${label} always restarts, so it never succeeds`)
    const end = endStateOf(state, row)
    if (end && end !== 'Succeeded')
      throw refuse(
        `${label} ${end === 'Stopped' ? 'was stopped' : 'has failed'}`,
        `Continue it first with \`submarine experiment retry ${row.parent ?? row.id}\`.`,
      )
    ids.push(row.id)
  }
  return ids
}

/** Queues or fails the jobs that wait for others. Each command ends one wait, so a chain fails link by link. */
export function afterController(deps: ServiceDeps): Controller {
  const waitingFor = ({ workloads }: State, job = 'any') =>
    workloadRefs.find(workloads, `awaits:${job}`).map(({ id }) => id)
  return {
    name: 'after',
    all: (state) => waitingFor(state),
    *affected({ changed }, state) {
      if (!workloadRefs.has(state.workloads, 'awaits:any')) return
      if (changed.has('teams')) yield* waitingFor(state)
      for (const id of changed.get('workloads') ?? []) {
        const row = state.workloads.get(id)
        if (row?.awaits_jobs) yield id
        // The row of a running array changes with each task. Only an end, or a change of sharing, matters.
        if (!row || isFinal(row.state) || !changed.has('tasks')) yield* waitingFor(state, id)
        // A stopped pipeline never checks its last steps.
        if (row?.flow && isFinal(row.state))
          for (const step of workloadRefs.find(state.workloads, `workload:${id}`))
            yield* waitingFor(state, step.id)
      }
    },
    reconcile(state, id) {
      const row = state.workloads.get(id)
      if (!row?.awaits_jobs || row.stop_requested || isFinal(row.state) || row.flow?.blocked) return {}
      return { effect: () => advance(deps, row) }
    },
  }
}

type Result = CommandOf<'workload.end_wait'>['result']

async function advance(deps: ServiceDeps, row: WorkloadRow): Promise<void> {
  const { cluster } = deps
  const ids = awaitedBy(row.spec).map(({ id }) => id)
  const state = await stateWith(cluster, ids)
  const result = await resultOf(deps, state, row)
  if (result) {
    const seen = ids
      .flatMap((id) => state.workloads.get(id) ?? [])
      .filter((job) => isFinal(job.state))
      .map(({ id, resource_version }) => [id, resource_version] as const)
    // A job that was recalled from the archive during the read only seems to be missing.
    const missing = ids.filter((id) => !state.workloads.has(id)).map((id) => [id, 0] as const)
    await cluster.propose(
      { type: 'workload.end_wait', id: row.id, seen: [...seen, ...missing], result },
      system,
    )
  } else if (!row.awaits && !(row.reason && sameMessage(row.reason.text, waitingReason(state, row).text)))
    await cluster.propose({ type: 'workload.await_jobs', id: row.id }, system)
}

/** Returns undefined while the wait goes on. Throws ProblemError if files cannot be read at the moment. */
async function resultOf(deps: ServiceDeps, state: State, row: WorkloadRow): Promise<Result | undefined> {
  const user = userActorOf(state, row.owner)
  const owner: Actor = user ? withinSession(user, row.from_session) : { kind: 'anonymous' }
  const failure = failureOf(state, owner, row)
  if (failure) return { failure }
  if (firstActive(state, row.spec)) return undefined
  try {
    const pinned = await pinFiles(deps, owner, row.spec)
    if (!row.spec.resume) return { pinned }
    const { id: resume } = (await findSource(deps.cluster, owner, row.spec.resume)).row
    const resume_notes = await resumeNotes(deps, owner, { ...row.spec, resume })
    await recall(deps.cluster, resume)
    return { pinned: { ...pinned, resume }, resume_notes }
  } catch (error) {
    if (!(error instanceof ProblemError) || error.status >= 429) throw error
    const cause = (error.errors?.[0]?.message ?? error.message).slice(0, 1000)
    return { failure: { code: 'input_missing', text: message('after.no_files', { cause }) } }
  }
}

function failureOf(state: State, owner: Actor, row: WorkloadRow): StoredReason | undefined {
  for (const { id, needs } of awaitedBy(row.spec)) {
    const job = state.workloads.get(id)
    if (!job || !mayRead(state, owner, job))
      return { code: 'dependency_failed', text: message('after.missing', { job: id, owner: row.owner }) }
    const end = endStateOf(state, job)
    if (needs === 'success' && end && end !== 'Succeeded') return failureReason(state, row, job)
  }
  return undefined
}

/** Returns the spec fields that name the final files of the awaited jobs. A ProblemError below 429 fails the job. */
async function pinFiles(deps: ServiceDeps, owner: Actor, spec: WorkloadSpec): Promise<Partial<WorkloadSpec>> {
  return { ...(spec.inputs && { inputs: await finalInputs(deps, owner, spec) }) }
}
