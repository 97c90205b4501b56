import { hash } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import type { HandoverPlan, HandoverRequest } from '../../../contract/data/handover.ts'
import {
  type Actor,
  actorName,
  failedWith,
  formatBytes,
  jsonBytes,
  ProblemError,
} from '../../../contract/index.ts'
import { authorize } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { checkWithinQuota } from '../../scheduler/feasible.ts'
import { tried } from '../../state/apply.ts'
import { currentRevisions, type EndpointRow } from '../../state/resources/endpoints.ts'
import { workOf } from '../../state/resources/rules.ts'
import { storageOf, teamStorageOf } from '../../state/storage/storage.ts'
import { tasksOfSpec } from '../../state/workloads/spec-tasks.ts'
import type { Archived, State } from '../../state/state.ts'
import { uidOf } from '../../state/users/user-ids.ts'
import { sharedPathOf, type VolumeRow } from '../../state/volumes/queries.ts'
import { allWorkloads } from '../../store/metadata/archive.ts'
import type { HandoverCommand, Move } from './commands.ts'
import { Handover } from './plan.ts'
import { scopeOf } from './scope.ts'
import { payersFor } from '../../state/quotas/quota-team.ts'
import type { JobScope } from '../../../contract/kinds/project.ts'
import type { ProjectRow } from '../../state/tracking/projects.ts'
import { ProjectJobs } from './project-jobs.ts'

/**
 * Gives work to another user or team. This takes several commands, because runs and archived experiments are not in
 * memory. Each selects by the current owner, so a repetition moves the rest. See docs/design/credentials.md#handovers.
 */
export class HandoverService {
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  /**
   * Checks the whole handover before it changes anything. Throws ProblemError `already_exists` for a name clash,
   * `storage_quota_exceeded`, or `precondition_failed` if the plan differs from `digest`.
   */
  async create(actor: Actor, request: HandoverRequest): Promise<HandoverPlan> {
    authorize(actor, 'user:admin')
    return this.carryOut(actor, request)
  }

  /** Returns the plan of an offer for its owner. The receiver's quota and names are private, and checked on acceptance. */
  async preview(actor: Actor, request: HandoverRequest, offered: JobScope): Promise<HandoverPlan> {
    const { digest, objects } = await this.#checkedPlan(actor, { ...request, force: true }, offered)
    const isShown = ({ code }: { code: string }) => code !== 'same_name' && code !== 'full_id'
    return {
      digest,
      objects: objects.map((one) => ({ ...one, notes: one.notes.filter(isShown) })),
      charged: [],
      commands: [],
    }
  }

  /** Like `create`, for a caller that has authorized the handover. `offered` is set if it accepts an offer. */
  async carryOut(actor: Actor, request: HandoverRequest, offered?: JobScope): Promise<HandoverPlan> {
    const { state, handover, digest, objects } = await this.#checkedPlan(actor, request, offered)
    const { after, uploads } = await simulate(state, actor, handover)
    const charged = checkedCharges(state, after, handover, request)
    checkEndpointQuotas(state, handover)
    if (!request.dry_run) await this.#apply(actor, request, handover, uploads).catch(interrupted)
    return { digest, objects, charged, commands: handover.resources.flatMap((move) => chownOf(state, move)) }
  }

  async #checkedPlan(actor: Actor, request: HandoverRequest, offered: JobScope | undefined) {
    const { state, handover } = await this.#plan(actor, request, offered)
    const objects = [...handover.objects].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, object]) => object)
    const [first] = objects
    if (first && !first.to && request.kind !== 'user' && request.kind !== 'team')
      throw new ProblemError('conflict', `Cannot hand over the ${first.kind} ${first.name}.`, {
        hint: first.notes.map((note) => note.message).join(' '),
      })
    const digest = digestOf(state, handover)
    if (request.digest !== undefined && request.digest !== digest)
      throw new ProblemError(
        'precondition_failed',
        'Nothing was handed over, because the plan has changed since it was shown.',
        {
          hint: 'Try again to see the new plan.',
        },
      )
    return { state, handover, digest, objects }
  }

  async #plan(actor: Actor, request: HandoverRequest, offered: JobScope | undefined) {
    const { cluster, tracking } = this.#deps
    await cluster.barrier()
    const scope = await scopeOf(cluster, actor, request)
    const runs = tracking.isUsed ? await tracking.read('runGroups') : []
    const state = cluster.state()
    const handover = new Handover(state, request, scope)
    handover.addResources(actorName(actor), runs)
    const project =
      request.kind === 'project' &&
      (state.resources.get(handover.resources[0]?.id ?? '') as ProjectRow | undefined)
    const withRuns = project && runs.length ? await tracking.read('jobsWithRuns', project.status.number) : []
    const jobs = project ? new ProjectJobs(state, project, withRuns, offered) : undefined
    await handover.addWorkloads(() => allWorkloads(cluster), jobs)
    if (jobs) handover.addUnreadableInputs()
    const ids = handover.workloads.map(({ move }) => move.id)
    handover.addRuns(
      request.kind === 'experiment' && runs.length ? await tracking.read('runGroups', ids) : runs,
    )
    handover.addImages()
    handover.addTrashAndMirror()
    return { state, handover }
  }

  /** Uploads and runs are found through the objects that they belong to, so they move first. */
  async #apply(
    actor: Actor,
    { kind }: HandoverRequest,
    handover: Handover,
    uploads: readonly HandoverCommand[],
  ): Promise<void> {
    const { cluster, tracking } = this.#deps
    for (const command of uploads) await cluster.propose(command, actor)
    const batches = batchesOf(handover.workloads)
    const filters =
      kind === 'experiment' ? batches.map((batch) => ({ workloads: batch.map(({ move }) => move.id) })) : [{}]
    for (const { project, owner, to } of handover.runs)
      for (const filter of filters)
        await tracking.write({ type: 'hand_over', project, from: owner, to, ...filter })
    for (const batch of batches)
      await moveWorkloads(
        cluster,
        actor,
        batch.map(({ move }) => move),
      )
    for (const command of lastCommands(handover)) await cluster.propose(command, actor)
  }
}

function lastCommands({ images, resources }: Handover): HandoverCommand[] {
  const commands: HandoverCommand[] = [
    { type: 'handover.images', moves: images },
    { type: 'handover.resources', moves: resources },
  ]
  return commands.filter(({ moves }) => moves.length)
}

function interrupted(error: unknown): never {
  if (!(error instanceof ProblemError)) throw error
  throw new ProblemError('conflict', `The handover was interrupted. ${error.message}`, {
    hint: 'Repeat it to hand over the rest.',
  })
}

/** Sizes are left out, because active work changes them all the time. */
function digestOf({ resources }: State, handover: Handover): string {
  const parts = [
    ...[...handover.objects].map(([key, { to, count }]) => [key, to && count]),
    ...handover.workloads.map(({ move }) => move),
    ...handover.images,
    ...handover.resources.map(({ id }) => [id, resources.get(id)?.updated_at, resources.get(id)?.sharing]),
  ]
  return hash(
    'sha256',
    parts
      .map((part) => JSON.stringify(part))
      .sort()
      .join(),
  )
}

/** Splits items so that each log entry has about 256 KiB. */
function batchesOf<T extends object>(items: readonly T[]): T[][] {
  let bytes = 0
  return [...Map.groupBy(items, (item) => Math.floor((bytes += jsonBytes(item)) / 2 ** 18)).values()]
}

/** Returns the state after a handover, and the commands for its uploads. Throws what the rules would throw. */
async function simulate(state: State, actor: Actor, handover: Handover) {
  let after = state
  async function attempt(command: HandoverCommand) {
    after = tried(after, command, Date.now(), actor)
    await setImmediate()
  }
  for (const batch of batchesOf(handover.workloads)) {
    const records = batch
      .map(({ record }) => record)
      .filter(({ workload }) => !state.workloads.has(workload.id))
    await attempt({
      type: 'handover.workloads',
      moves: batch.map(({ move }) => move),
      records,
      read_at: Infinity,
    })
  }
  for (const command of lastCommands(handover)) await attempt(command)
  const uploads = batchesOf(handover.uploads(after)).map(
    (moves) => ({ type: 'handover.uploads', moves }) as const,
  )
  for (const command of uploads) await attempt(command)
  return { after, uploads }
}

/** Each change of the archive makes earlier reads of it stale, so the records are read again. */
async function moveWorkloads(
  cluster: Cluster,
  actor: Actor,
  moves: readonly Move[],
  tries = 5,
): Promise<void> {
  const archive = cluster.archive()
  const records: Archived[] = []
  for (const { id } of moves) records.push(...(await archive.find('id', id)))
  try {
    await cluster.propose({ type: 'handover.workloads', moves, records, read_at: archive.applied }, actor)
  } catch (error) {
    if (!failedWith(error, 'busy') || tries === 1) throw error
    await moveWorkloads(cluster, actor, moves, tries - 1)
  }
}

/** Returns the most storage that each receiver gains. Throws ProblemError `storage_quota_exceeded`. */
function checkedCharges(state: State, after: State, handover: Handover, { kind, ref, to }: HandoverRequest) {
  // The totals of `after` count shared content twice, but a user cannot give more than they store.
  const giver = kind === 'user' ? storageOf(state, ref) : undefined
  const most = giver ? giver.used - (handover.trash.size ? 0 : giver.trash) : Infinity
  const receivers = new Set([...handover.objects.values()].flatMap((object) => object.to?.owner ?? []))
  const users = [...receivers].sort().map((user) => {
    const { used, limit, trash } = storageOf(state, user)
    const runs = handover.runs.reduce((sum, group) => sum + (group.to === user ? group.bytes : 0), 0)
    const bytes = Math.min(most, storageOf(after, user).used + runs - used)
    return { subject: `user:${user}`, used, limit, trash, bytes }
  })
  const team = { subject: to, ...teamStorageOf(state, to.slice('team:'.length)), bytes: handover.teamBytes }
  const charges = [...users, team].filter(({ bytes }) => bytes > 0)
  for (const { subject, used, limit, trash, bytes } of charges)
    if (limit !== null && used + bytes > limit)
      throw new ProblemError(
        'storage_quota_exceeded',
        `Nothing was handed over: the work takes ${formatBytes(bytes)}, and ${subject} already uses ${formatBytes(used)} of the ${formatBytes(limit)} storage quota.${trash ? ` Emptying their trash would free ${formatBytes(trash)}.` : ''}`,
        {
          hint: `Raise it with \`submarine cluster quota set ${subject} --storage SIZE\`, or delete some of the work first.`,
        },
      )
  return charges.map(({ subject, bytes }) => ({ subject, bytes }))
}

/** Throws ProblemError if the receiver's quota could never start a replica of a running endpoint. */
function checkEndpointQuotas(state: State, { resources }: Handover): void {
  for (const move of resources) {
    const row = state.resources.get(move.id)
    if (row?.kind !== 'endpoint' || !workOf(row)?.isActive(row)) continue
    const payers = payersFor(state, { owner: move.owner, spec: { team: move.team ?? undefined } })
    try {
      for (const { template } of currentRevisions(row as EndpointRow))
        checkWithinQuota(state, payers, tasksOfSpec(template.spec))
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error
      throw new ProblemError('conflict', `Cannot hand over the endpoint ${row.id}. ${error.message}`, {
        hint: "Raise the receiver's quota, or stop the endpoint first.",
      })
    }
  }
}

/** With `--from` and `-h`, links in the volume cannot give away the files of other users. */
function chownOf(state: State, { id, from, owner }: Move): string[] {
  const row = state.resources.get(id)
  const path = row?.kind === 'volume' && from !== owner && sharedPathOf(row as VolumeRow)
  if (!path || (row as VolumeRow).status.group) return []
  const uid = uidOf(state, owner)
  return [`chown -hR --from=${uidOf(state, from)} ${uid}:${uid} '${path.replaceAll("'", `'\\''`)}'`]
}
