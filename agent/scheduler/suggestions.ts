import { formatConstraint, normalImage, type StoredReason } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { isPathConstraint } from '../state/scheduling/host-paths.ts'
import { imageFor } from '../state/images/queries.ts'
import { isVolumeConstraint } from '../state/volumes/queries.ts'
import { teamsOf } from '../state/users/user-ids.ts'
import { nothingUsed } from '../state/scheduling/allocations.ts'
import { askOf, overLimits } from '../state/quotas/quota.ts'
import type { State, TaskRow } from '../state/state.ts'
import type { Workload } from '../state/workloads/queries.ts'
import type { ClusterIndex } from './cluster-index.ts'
import { endOf, type Gang, gangOf } from './gang.ts'
import { beginsOf, boundsFor, within } from './holds.ts'
import type { Entry } from './lanes.ts'
import { Leaving } from './leaving.ts'
import { type Bounds, hasRoom, placeGang } from './place.ts'
import type { Plan } from './pass.ts'
import { Calendar } from './reservations.ts'
import { protectedWorkloadHints } from './protected.ts'
import type { Surroundings } from './surroundings.ts'
import type { Verdict } from './pending-reasons.ts'
import { isCodeConstraint } from '../state/scheduling/gpu-code.ts'
import { isCudaConstraint } from '../state/images/image-cuda.ts'

interface SuggestionInput {
  readonly state: State
  readonly entry: Entry
  readonly plan: Plan
  readonly rules: readonly StoredReason[]
  readonly quotaAgainst: (gang: Gang) => Verdict | undefined
}

/** Returns changes that would let a workload start sooner. Each is tried against the current free capacity. */
export function suggestionsFor(
  index: ClusterIndex,
  surroundings: Surroundings,
  { state, entry, plan, rules, quotaAgainst }: SuggestionInput,
): Message[] {
  const gang = entry.gangs[0]
  if (!gang) return []
  const leaving = new Leaving(state)
  for (const { tasks } of plan.evict) leaving.add(tasks)
  const { now } = surroundings
  const calendar = new Calendar(state, index.view, index.calendar, now)
  const boundsOf = ({ workload }: Gang) =>
    within(boundsFor(plan.holds, workload, endOf(workload, now), leaving), calendar.boundsFor(workload))
  // During a retry delay or at the array limit, a different request would not start either.
  const isPaused = rules.some(({ code }) => code === 'not_before' || code === 'array_limit')
  const fits = (other: Gang) =>
    !isPaused && !quotaAgainst(other) && fitsNow(index, surroundings, other, boundsOf(other))
  const holds = plan.holds.filter(({ owner }) => owner.id !== gang.workload.id)
  const heldIn = beginsOf({ holds, reservations: calendar.against(gang.workload) }).map((at) => at - now)
  const protectionInput = { state, gang, holds: plan.holds, leaving, calendar }
  return [
    ...inTeam(index, state, gang, fits),
    ...shorter(index, gang, [...heldIn, quotaAgainst(gang)?.from ?? Infinity], fits),
    ...fewerGpus(index, gang, fits),
    ...fewerTasks(index, gang, fits),
    ...without(index, gang, fits),
    ...ofNodes(index, gang),
    ...(isPaused || quotaAgainst(gang) ? [] : protectedWorkloadHints(index, surroundings, protectionInput)),
    ...ofQuotas(state, gang, rules),
  ]
}

function ofQuotas(state: State, { workload, tasks }: Gang, rules: readonly StoredReason[]): Message[] {
  // A quota may have been lowered since it was submitted.
  if (overLimits(state, workload, askOf(state, tasks, true), () => nothingUsed))
    return [message('help.alone_over_quota')]
  return rules.flatMap(({ code }) => quotaHelp[code] ?? [])
}

const quotaHelp: Readonly<Record<string, Message>> = {
  over_quota: message('help.over_quota'),
  quota_kept: message('help.quota_held'),
  budget_used: message('help.budget'),
}

/**
 * Returns a note for each image of a workload that is neither imported nor on any node, and so must be pulled first.
 */
export function imagesToPull(
  { view }: ClusterIndex,
  state: State,
  { images }: Surroundings,
  { gangs }: Entry,
): Message[] {
  const named = new Set(gangs.flatMap(({ parts }) => parts.flatMap(({ shape }) => shape.image ?? [])))
  const isThere = (image: string) =>
    imageFor(state, image) || view.nodeCaps.some(({ row }) => images(row.id).has(normalImage(image)))
  return [...named].filter((image) => !isThere(image)).map((image) => message('help.pull', { image }))
}

function fitsNow({ view }: ClusterIndex, surroundings: Surroundings, gang: Gang, bounds: Bounds): boolean {
  if (!hasRoom(view, gang, bounds)) return false
  const mark = view.mark()
  const takes = placeGang({ ...surroundings, view }, gang, bounds)
  for (const take of takes?.toReversed() ?? []) view.giveBack(take)
  view.rewind(mark)
  return takes !== undefined
}

/** Suggests submitting for a team, because a team's reservation applies only to workloads that name the team. */
function inTeam(index: ClusterIndex, state: State, gang: Gang, fits: (gang: Gang) => boolean): Message[] {
  const { workload, tasks } = gang
  return teamsOf(state, workload.owner)
    .filter(
      (team) =>
        team !== workload.team && state.reservations.some(({ holders }) => holders.includes(`team:${team}`)),
    )
    .filter((team) => fits(gangOf({ ...workload, team, quota_team: team }, tasks, index.shapes)))
    .map((team) => message('help.team', { team }))
}

/** Suggests the longest time limit that allows backfill. `heldIn` has the ms until each hold or reservation begins. */
function shorter(
  index: ClusterIndex,
  { workload, tasks }: Gang,
  heldIn: readonly number[],
  fits: (gang: Gang) => boolean,
): Message[] {
  const seconds = heldIn
    .map((ms) => Math.floor(ms / 1000) - workload.drain_seconds - workload.grace_seconds)
    .filter((limit) => limit >= 60 && limit < (workload.limit_seconds ?? Infinity))
    .toSorted((a, b) => b - a)
    .find((limit_seconds) => fits(gangOf({ ...workload, limit_seconds }, tasks, index.shapes)))
  if (seconds === undefined) return []
  return [message('help.time_limit', { seconds })]
}

const changed = (
  index: ClusterIndex,
  gang: Gang,
  change: (task: TaskRow) => TaskRow,
  more: Partial<Workload> = {},
): Gang => gangOf({ ...gang.workload, ...more }, gang.tasks.map(change), index.shapes)

function fewerGpus(index: ClusterIndex, gang: Gang, fits: (gang: Gang) => boolean): Message[] {
  const most = Math.max(...gang.tasks.map(({ resources }) => resources.gpu))
  for (let gpu = most - 1; gpu > 0; gpu--) {
    const less = (task: TaskRow) =>
      task.resources.gpu > gpu ? { ...task, resources: { ...task.resources, gpu } } : task
    if (fits(changed(index, gang, less)))
      return [message('help.fewer_gpus', { gpus: gpu, now: most, each: gang.tasks.length > 1 })]
  }
  return []
}

function fewerTasks(index: ClusterIndex, gang: Gang, fits: (gang: Gang) => boolean): Message[] {
  if (gang.tasks.length < 2 || gang.parts.length > 1) return []
  const fitCount = Math.min(gang.tasks.length - 1, index.view.capacity(gang.parts[0]?.shape ?? raise()).total)
  if (fitCount < 1) return []
  const less = gangOf(gang.workload, gang.tasks.slice(0, fitCount), index.shapes)
  return fits(less) ? [message('help.fewer_tasks', { tasks: fitCount, now: gang.tasks.length })] : []
}

/** Suggests dropping a constraint or the GPU model, if the gang would then fit. */
function without(index: ClusterIndex, gang: Gang, fits: (gang: Gang) => boolean): Message[] {
  const same = (task: TaskRow) => task
  const help: Message[] = []
  const { constraints } = gang.workload
  const implied = [isPathConstraint, isVolumeConstraint, isCudaConstraint, isCodeConstraint]
  for (const one of constraints.filter((each) => !implied.some((is) => is(each))))
    if (fits(changed(index, gang, same, { constraints: constraints.filter((other) => other !== one) })))
      help.push(message('help.constraint', { constraint: formatConstraint(one) }))
  const model = gang.tasks.find(({ gpu }) => gpu?.model)?.gpu?.model
  const anyModel = ({ gpu, ...task }: TaskRow): TaskRow => {
    const { model: _, ...rest } = gpu ?? {}
    return { ...task, ...(Object.keys(rest).length ? { gpu: rest } : {}) }
  }
  if (model && fits(changed(index, gang, anyModel))) help.push(message('help.any_model', { model }))
  return help
}

/** Points out suitable nodes that are cordoned, unreachable, or have GPUs in use outside the cluster. */
function ofNodes({ view }: ClusterIndex, gang: Gang): Message[] {
  const able = view.nodeCaps.filter((nodeCap) => gang.parts.some(({ shape }) => view.able(shape, nodeCap)))
  const cordoned = able
    .filter(
      (nodeCap) => nodeCap.row.cordon && gang.parts.some(({ shape }) => view.roomIfOpen(shape, nodeCap) > 0),
    )
    .map(({ row }) => row.name)
  const unreachable = able.filter(({ closed }) => closed?.code === 'node_silent').map(({ row }) => row.name)
  const foreign = gang.gpus
    ? able
        .filter(({ devices }) => devices.some(({ blocked }) => blocked?.code === 'gpu_in_use'))
        .map(({ row }) => row.name)
    : []
  return [
    ...(cordoned.length ? [message('help.uncordon', { nodes: cordoned })] : []),
    ...(unreachable.length ? [message('help.unreachable', { nodes: unreachable })] : []),
    ...(foreign.length ? [message('help.foreign', { nodes: foreign })] : []),
  ]
}

function raise(): never {
  throw new Error('a gang without parts')
}
