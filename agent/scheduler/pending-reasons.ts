import { type Constraint, formatConstraint, type StoredReason } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { isPathConstraint, pathStatusOn, whyNoPath } from '../state/scheduling/host-paths.ts'
import { publicName } from '../state/settings/public-name.ts'
import { meets, usableGpu } from '../state/scheduling/constraints.ts'
import { isVolumeConstraint } from '../state/volumes/queries.ts'
import type { Workload } from '../state/workloads/queries.ts'
import type { CapacityView } from './capacity-view.ts'
import { runtimeFor, whyNoRuntime } from './fit.ts'
import { type Gang, gpusOf, needsOneNode } from './gang.ts'
import { beginsOf, type Blockers } from './holds.ts'
import type { Hold } from './hold.ts'
import { type Entry, nextInLine } from './lanes.ts'
import type { Shape } from './shape.ts'
import type { NodeCapacity } from './node-capacity.ts'
import { namesTeamVolume } from '../../contract/kinds/volume.ts'
import { codeIn, isCodeConstraint } from '../state/scheduling/gpu-code.ts'
import { misfitText } from '../state/scheduling/gpu-fit.ts'
import type { NodeRow } from '../state/state.ts'
import { isCudaConstraint, mainRequirement } from '../state/images/image-cuda.ts'

/** The rule that keeps a gang pending. */
export interface Verdict {
  readonly code: string
  /** Whether the verdict applies to all workloads with the same requests and owner. */
  readonly forAll: boolean
  /** The verdict also applies to the lane's workloads that may run for longer than this, in ms. */
  readonly from?: number
  /** Whether the first blocked gang may preempt others or get a hold. */
  readonly first: boolean
  /** Builds the pending reason on demand, for the workload that shows it. */
  readonly reason: (reader: Workload) => StoredReason
}

/** A gang that cannot start, with its workload and verdict. */
export interface Blocked {
  readonly entry: Entry
  readonly gang: Gang
  readonly verdict: Verdict
}

/** Returns whether capacity is insufficient or is held for others. */
export const lacksRoom = ({ first, from }: Verdict): boolean => first || from !== undefined

/** The maximum number of nodes that a reason names. The rest are only counted. */
const mostNodes = 6

function lazily(code: string, forAll: boolean, text: () => Message): Verdict {
  let cached: StoredReason | undefined
  return { code, forAll, first: false, reason: () => (cached ??= { code, text: text() }) }
}

/** One verdict serves many workloads. Its sentence depends only on whether the reader has a time limit. */
function byReader(code: string, text: (reader: Workload) => Message): Verdict {
  let cache: Map<boolean, StoredReason> | undefined
  const reason = (reader: Workload) => {
    const kind = reader.limit_seconds === null
    let known = (cache ??= new Map<boolean, StoredReason>()).get(kind)
    if (!known) cache.set(kind, (known = { code, text: text(reader) }))
    return known
  }
  return { code, forAll: false, first: false, reason }
}

export const verdicts = {
  noRoom(view: CapacityView, gang: Gang): Verdict {
    // A code of its own makes the planner replace this reason as soon as the nodes have reported.
    const verdict = awaitsPaths(view, gang)
      ? lazily('checking_paths', true, () => message('pending.checking_paths'))
      : lazily(gang.parts[0]?.shape.backlogged ? 'saving_backlog' : 'no_room', true, () =>
          noCapacityText(view, gang),
        )
    return { ...verdict, first: true }
  },
  /** Tasks that are to be spread would all land on the first node that reports their host paths. */
  tooEarlyToSpread: (view: CapacityView, gang: Gang): Verdict | undefined =>
    gang.tasks.length > 1 && gang.workload.placement === 'spread' && awaitsPaths(view, gang)
      ? lazily('checking_paths', true, () => message('pending.checking_paths'))
      : undefined,
  nextInLine: (cause: Verdict): Verdict =>
    byReader(nextInLine, (reader) => message('pending.next_in_line', { cause: cause.reason(reader).text })),
  quota: (reason: StoredReason): Verdict => ({
    code: reason.code,
    // The same user's endpoints still start, and so do shells that can delete files.
    forAll: reason.code !== 'storage_quota_exceeded',
    first: false,
    reason: () => reason,
  }),
  quotaHeld: (subject: string, owner: Workload, from: number): Verdict => ({
    ...byReader('quota_kept', (reader) =>
      message('pending.quota_held', {
        subject,
        name: publicName(owner),
        hint: reader.limit_seconds === null,
      }),
    ),
    from,
  }),
  notBefore: (time: number): Verdict =>
    lazily('not_before', false, () => message('pending.not_before', { at: time })),
  arrayLimit: ({ array_limit }: Workload): Verdict =>
    lazily('array_limit', false, () => message('pending.array_limit', { limit: array_limit ?? 0 })),
  nominated: (): Verdict => lazily('preempting', false, () => message('pending.nominated')),
  preempts: (names: readonly (string | Message)[]): Verdict =>
    lazily('preempting', false, () => message('pending.preempts', { names })),
  held: (blockers: Blockers, now: number): Verdict =>
    byReader(blockers.holds.length ? 'behind' : 'reserved', (reader) => heldText(blockers, reader, now)),
}

function heldText(blockers: Blockers, reader: Workload, now: number): Message {
  const reservations = blockers.reservations.map(({ name }) => message('held.reservation', { name }))
  const hint = reader.limit_seconds === null && beginsOf(blockers).some((at) => at > now)
  return message('pending.held', { targets: [...blockers.holds.map(heldFor), ...reservations], hint })
}

function heldFor({ kind, owner, at, certain }: Hold): Message {
  const name = publicName(owner)
  return kind === 'nominated'
    ? message('held.nominated', { name })
    : message('held.ahead', { name, at: certain ? Math.floor(at / 1000) * 1000 : null })
}

/** Returns a reason for each hold and reservation on one node. */
export const heldReasons = ({ holds, reservations }: Blockers, now: number): StoredReason[] => [
  ...holds.map((hold) => ({
    code: 'behind',
    text: message('pending.held', { targets: [heldFor(hold)], hint: false }),
  })),
  ...reservations.map(({ name, starts_at, ends_at }) => {
    const begun = Date.parse(starts_at) <= now
    return {
      code: 'reserved',
      text: message('fit.reserved', { name, begun, at: begun ? ends_at : starts_at }),
    }
  }),
]

/** Returns whether a node that accepts tasks has yet to report a host path of the gang. */
const awaitsPaths = ({ nodeCaps }: CapacityView, { workload }: Gang): boolean =>
  workload.constraints.some(
    (one) =>
      isPathConstraint(one) &&
      nodeCaps.some(({ row, closed }) => !closed && pathStatusOn(row, one) === 'unchecked'),
  )

function noCapacityText(view: CapacityView, gang: Gang): Message {
  if (!view.nodeCaps.length) return message('pending.no_nodes')
  const part =
    gang.parts.find(({ shape, tasks }) => view.capacity(shape).total < tasks.length) ?? gang.parts[0]
  if (!part) return message('pending.no_room', { nodes: [], more: 0 })
  const [node = '', name = ''] = part.shape.constraints.find(isVolumeConstraint)?.values ?? []
  const pinned = view.nodeCap(node)
  if (pinned) {
    const causes = reasonsOn(view, part.shape, pinned).map(({ text }) => text)
    return message(namesTeamVolume(name) ? 'volume.team.pending' : 'volume.pending', {
      name,
      node: pinned.row.name,
      causes,
    })
  }
  if (needsOneNode(gang)) return message('volume.pending_gang', { tasks: gang.tasks.length })
  const { total, of } = view.capacity(part.shape)
  const lacking = view.nodeCaps.filter((nodeCap) => of[nodeCap.index] === 0)
  const nodes = likeliest(view, part.shape, lacking).map((nodeCap) =>
    message('fit.node', {
      name: nodeCap.row.name,
      causes: reasonsOn(view, part.shape, nodeCap).map(({ text }) => text),
    }),
  )
  const more = lacking.length - nodes.length
  // The gang was feasible at submission, so a node was renamed, removed or lost a device. Waiting will not help.
  if (view.nodeCaps.every((nodeCap) => nodeCap.row.inventory && !view.canEver(part.shape, nodeCap)))
    return message('pending.unschedulable', { nodes, more })
  if (gang.tasks.length === 1) return message('pending.no_room', { nodes, more })
  const role = gang.parts.length > 1 ? part.tasks[0]?.role : undefined
  const fit = total < part.tasks.length ? total : null
  return message('pending.gang', { tasks: gang.tasks.length, fit, role, nodes, more })
}

/** Returns the nodes to name in a reason, starting with those that could run the shape when empty. */
function likeliest(view: CapacityView, shape: Shape, nodeCaps: readonly NodeCapacity[]): NodeCapacity[] {
  const could: NodeCapacity[] = []
  const others: NodeCapacity[] = []
  for (const nodeCap of nodeCaps) {
    if (could.length === mostNodes) break
    ;(view.canEver(shape, nodeCap) ? could : others).push(nodeCap)
  }
  return [...could, ...others].slice(0, mostNodes)
}

function unmetWords({ inventory }: NodeRow, constraint: Constraint): Message {
  const [gpu] = inventory?.gpus ?? []
  const misfit = gpu && isCodeConstraint(constraint) && misfitText(gpu, codeIn(constraint))
  if (misfit) return misfit
  if (isVolumeConstraint(constraint))
    return constraint.operator === 'exists'
      ? message('fit.no_mapped_mounts')
      : message('volume.elsewhere', { name: constraint.values[1] ?? '' })
  if (isCudaConstraint(constraint))
    return message('fit.image_cuda', { requirement: mainRequirement(constraint.values[0]) })
  return constraint.attribute === 'kerberos' && constraint.operator === 'exists'
    ? message('fit.no_kinit')
    : message('fit.constraint', { constraint: formatConstraint(constraint) })
}

/**
 * Returns every rule that keeps a task of the shape off a node, most important first. With `total`, shortages are
 * worded against the allocatable amount.
 */
export function reasonsOn(
  view: CapacityView,
  shape: Shape,
  nodeCap: NodeCapacity,
  total = false,
): StoredReason[] {
  if (nodeCap.closed) return [nodeCap.closed]
  const { row } = nodeCap
  if (!runtimeFor(row, shape)) return [{ code: 'no_runtime', text: whyNoRuntime(row, shape) }]
  const unmet = shape.constraints.filter((constraint) => !meets(row, constraint))
  if (unmet.length)
    return unmet.map((one) => ({
      code: 'constraint',
      text: (isPathConstraint(one) && whyNoPath(row, one)) || unmetWords(row, one),
    }))
  const reasons: StoredReason[] = []
  if (shape.backlogged?.includes(row.id))
    reasons.push({ code: 'saving_backlog', text: message('fit.saving_backlog') })
  const free = { cpu: nodeCap.cpu / 1000, memory: nodeCap.memory, disk: nodeCap.disk }
  for (const kind of ['cpu', 'memory', 'disk'] as const)
    if (shape.resources[kind] > free[kind])
      reasons.push({
        code: `no_${kind}`,
        text: message('fit.short', {
          kind,
          requested: shape.resources[kind],
          left: Math.max(0, free[kind]),
          total,
        }),
      })
  const gpu = gpuReason(view, shape, nodeCap, total)
  return gpu ? [...reasons, gpu] : reasons
}

function gpuReason(
  view: CapacityView,
  shape: Shape,
  nodeCap: NodeCapacity,
  total: boolean,
): StoredReason | undefined {
  const requested = gpusOf(shape)
  if (requested === 0) return undefined
  const { need, constraints } = shape
  const { free, held, blocked } = view.devicesFor(shape, nodeCap)
  if (free.length >= requested && (need?.share !== undefined || nodeCap.gpu >= requested)) return undefined
  const shortage = (left: number, isTotal: boolean, notes: readonly Message[]) => ({
    code: 'no_gpu',
    text: message('fit.gpus', { ...need, requested, left, total: isTotal, notes }),
  })
  const there = free.length + held.length + blocked.length
  const usable = nodeCap.row.inventory?.gpus?.filter((gpu) => usableGpu(gpu, need, constraints)) ?? []
  const faults = note(
    'fit.faulty',
    usable.flatMap(({ fault }) => fault ?? []),
  )
  if (there < requested && (there === 0 || there < nodeCap.devices.length || faults.length))
    return shortage(there, true, faults)
  const unavailable = note(
    'fit.blocked',
    blocked.flatMap((device) => device.blocked ?? []),
  )
  const left = need?.share === undefined ? Math.min(free.length, Math.max(0, nodeCap.gpu)) : free.length
  return shortage(left, total, [...unavailable, ...faults])
}

/** Counts the GPUs that cannot be used, and gives the reason of the first. */
const note = (key: 'fit.faulty' | 'fit.blocked', reasons: readonly StoredReason[]): Message[] =>
  reasons[0] ? [message(key, { count: reasons.length, cause: reasons[0].text })] : []
