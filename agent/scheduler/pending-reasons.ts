import {
  type Constraint,
  formatBytes,
  formatConstraint,
  formatUtc,
  type Reason,
  type Resources,
} from '../../contract/index.ts'
import { publicName } from '../state/public-name.ts'
import { meets, usableGpu } from '../state/rules/constraints.ts'
import { whose } from '../state/rules/fair-share.ts'
import type { Workload } from '../state/workloads.ts'
import type { CapacityView } from './capacity-view.ts'
import { amount, runtimeFor, whyNoRuntime } from './fit.ts'
import { type Gang, gpusOf } from './gang.ts'
import { beginsOf, type Keepers } from './holds.ts'
import type { Hold } from './hold.ts'
import { type Entry, nextInLine } from './lanes.ts'
import type { Shape } from './shape.ts'
import type { NodeCapacity } from './node-capacity.ts'

/** The rule that keeps a gang waiting. */
export interface Why {
  readonly code: string
  /** It keeps every workload of the same needs and owner waiting. */
  readonly forAll: boolean
  /** It keeps all of its lane waiting that may run so long or longer, ms. */
  readonly from?: number
  /** The first that it keeps waiting has others leave for it, or room kept. */
  readonly first: boolean
  /** Made when somebody wants to read it, for the workload that it is shown with. */
  readonly reason: (reader: Workload) => Reason
}

/** A gang that cannot start, of which workload, and why. */
export interface Blocked {
  readonly entry: Entry
  readonly gang: Gang
  readonly verdict: Why
}

/** There is none, or what there is is kept for others. */
export const lacksRoom = ({ first, from }: Why): boolean => first || from !== undefined

/** Of more nodes than this only the number is told. */
const mostNodes = 6

function lazily(code: string, forAll: boolean, message: () => string): Why {
  let made: Reason | undefined
  return { code, forAll, first: false, reason: () => (made ??= { code, message: message() }) }
}

/** One verdict serves many workloads. Its sentence depends only on whether the reader has a time limit. */
function byReader(code: string, message: (reader: Workload) => string): Why {
  let made: Map<boolean, Reason> | undefined
  const reason = (reader: Workload) => {
    const kind = reader.limit_seconds === null
    let known = (made ??= new Map<boolean, Reason>()).get(kind)
    if (!known) made.set(kind, (known = { code, message: message(reader) }))
    return known
  }
  return { code, forAll: false, first: false, reason }
}

export const why = {
  noRoom(board: CapacityView, gang: Gang): Why {
    return { ...lazily('no_room', true, () => noRoomText(board, gang)), first: true }
  },
  nextInLine: (cause: Why): Why =>
    byReader(
      nextInLine,
      (reader) => `it has waited long and is next in line; ${cause.reason(reader).message}`,
    ),
  quota: (reason: Reason): Why => ({ code: reason.code, forAll: true, first: false, reason: () => reason }),
  quotaKept: (subject: string, owner: Workload, from: number): Why => ({
    ...byReader('quota_kept', (reader) => quotaKeptText(subject, owner, reader)),
    from,
  }),
  notBefore: (time: number): Why =>
    lazily('not_before', false, () => `it is tried again at ${formatUtc(time)}`),
  arrayLimit: ({ array_limit }: Workload): Why =>
    lazily('array_limit', false, () => `${array_limit} of its tasks run at once, and so many do`),
  nominated: (): Why =>
    lazily('preempting', false, () => 'others were asked to make room for it, and have not left yet'),
  preempts: (names: readonly string[]): Why =>
    lazily('preempting', false, () => `${listed(names)} ${names.length > 1 ? 'make' : 'makes'} room for it`),
  kept: (keepers: Keepers, now: number): Why =>
    byReader(keepers.holds.length ? 'behind' : 'reserved', (reader) => keptText(keepers, reader, now)),
}

function keptText(keepers: Keepers, reader: Workload, now: number): string {
  const parts = keepers.holds.map((hold) => keptFor(hold))
  parts.push(...keepers.reservations.map(({ name }) => `the reservation ${name}`))
  const isLater = beginsOf(keepers).some((at) => at > now)
  return `the free room is kept for ${listed(parts)}${isLater ? limitHint(reader) : ''}`
}

function keptFor({ kind, owner, at, certain }: Hold): string {
  const name = publicName(owner)
  if (kind === 'nominated') return `${name}, for which others made it`
  return certain ? `${name}, which is ahead and starts by ${formatUtc(at)}` : `${name}, which is ahead`
}

/** The same of one node, a sentence each. */
export const keptReasons = ({ holds, reservations }: Keepers, now: number): Reason[] => [
  ...holds.map((hold) => ({ code: 'behind', message: `the free room is kept for ${keptFor(hold)}` })),
  ...reservations.map(({ name, starts_at, ends_at }) => ({
    code: 'reserved',
    message: `reserved (${name}) ${Date.parse(starts_at) > now ? `from ${formatUtc(starts_at)}` : `until ${formatUtc(ends_at)}`}`,
  })),
]

const quotaKeptText = (subject: string, owner: Workload, workload: Workload): string =>
  `what is free of the quota of ${whose(subject)} is kept for ${publicName(owner)}, which has waited long${limitHint(workload)}`

const limitHint = ({ limit_seconds }: Workload): string =>
  limit_seconds === null ? '; with a time limit it could run until then' : ''

export function listed(names: readonly string[]): string {
  const shown = names.length > 5 ? [...names.slice(0, 4), `${names.length - 4} more`] : names
  return shown.length > 1 ? `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}` : (shown[0] ?? '')
}

function noRoomText(board: CapacityView, gang: Gang): string {
  if (!board.sites.length) return 'no node has joined yet'
  const part =
    gang.parts.find(({ shape, tasks }) => board.capacity(shape).total < tasks.length) ?? gang.parts[0]
  if (!part) return 'no node has room'
  const { total, of } = board.capacity(part.shape)
  const lacking = board.sites.filter((site) => of[site.index] === 0)
  const texts = likeliest(board, part.shape, lacking).map(
    (site) => `${site.row.name}: ${whyNotOn(board, part.shape, site)}`,
  )
  if (lacking.length > mostNodes) texts.push(`${lacking.length - mostNodes} more nodes alike`)
  const nodes = texts.length ? ` (${texts.join('; ')})` : ''
  // It was taken at submit, so a node was renamed, removed or lost a device since: waiting alone does not help.
  if (board.sites.every((site) => site.row.inventory && !board.canEver(part.shape, site)))
    return `no node could run it as the nodes are now${nodes}`
  if (gang.tasks.length === 1) return `no node has room${nodes}`
  const role = gang.parts.length > 1 ? ` of ${part.tasks[0]?.role}` : ''
  const room =
    total < part.tasks.length ? `there is room for ${total}${role}` : 'they do not fit beside each other'
  return `its ${gang.tasks.length} tasks start together, and ${room}${nodes}`
}

/** As many as are told; first those that could have it when others have left. */
function likeliest(board: CapacityView, shape: Shape, sites: readonly NodeCapacity[]): NodeCapacity[] {
  const [could, others]: [NodeCapacity[], NodeCapacity[]] = [[], []]
  for (const site of sites) {
    if (could.length === mostNodes) break
    ;(board.canEver(shape, site) ? could : others).push(site)
  }
  return [...could, ...others].slice(0, mostNodes)
}

export const whyNotOn = (board: CapacityView, shape: Shape, site: NodeCapacity): string =>
  reasonsOn(board, shape, site)
    .map(({ message }) => message)
    .join('; ') || 'fits'

const unmetWords = (constraint: Constraint): string =>
  constraint.attribute === 'kerberos' && constraint.operator === 'exists'
    ? 'has no kinit to get its Kerberos ticket with (the package krb5-user)'
    : `does not meet ${formatConstraint(constraint)}`

/** Every rule that keeps a task of the shape off a site, first things first; none when it fits. */
export function reasonsOn(
  board: CapacityView,
  shape: Shape,
  site: NodeCapacity,
  word: 'free' | 'there' = 'free',
): Reason[] {
  if (site.closed) return [site.closed]
  const { row } = site
  if (!runtimeFor(row, shape)) return [{ code: 'no_runtime', message: whyNoRuntime(row, shape) }]
  const unmet = shape.constraints.filter((constraint) => !meets(row, constraint))
  if (unmet.length) return unmet.map((one) => ({ code: 'constraint', message: unmetWords(one) }))
  const reasons: Reason[] = []
  const free = { cpu: site.cpu / 1000, memory: site.memory, disk: site.disk }
  for (const kind of ['cpu', 'memory', 'disk'] as const)
    if (shape.resources[kind] > free[kind])
      reasons.push({ code: `no_${kind}`, message: short(kind, shape.resources, { ...free, gpu: 0 }, word) })
  const gpu = gpuReason(board, shape, site, word)
  return gpu ? [...reasons, gpu] : reasons
}

const short = (kind: keyof Resources, asked: Resources, left: Resources, word: string): string =>
  `${amount(kind, asked)} asked, ${amount(kind, left)} ${word}`

function gpuReason(board: CapacityView, shape: Shape, site: NodeCapacity, word: string): Reason | undefined {
  const asked = gpusOf(shape)
  if (asked === 0) return undefined
  const { free, held, blocked } = board.devicesFor(shape, site)
  if (free.length >= asked && (shape.need?.share !== undefined || site.gpu >= asked)) return undefined
  const there = free.length + held.length + blocked.length
  const faults = faultsOn(site, shape)
  if (there < asked && (there === 0 || there < site.devices.length || faults)) {
    const message = `${gpuWords(asked, shape)} asked, ${gpuWords(there, shape)} there${faults}`
    return { code: 'no_gpu', message }
  }
  const why = blocked.map(({ blocked: reason }) => reason?.message).find(Boolean)
  const more = why ? ` (${blocked.length} not given out: ${why})` : ''
  const left = shape.need?.share === undefined ? Math.min(free.length, Math.max(0, site.gpu)) : free.length
  return {
    code: 'no_gpu',
    message: `${gpuWords(asked, shape)} asked, ${gpuWords(left, shape)} ${word}${more}${faults}`,
  }
}

/** Of those that it could have used. */
function faultsOn({ row }: NodeCapacity, { need, constraints }: Shape): string {
  const sick = row.inventory?.gpus?.filter((gpu) => gpu.fault && usableGpu(gpu, need, constraints)) ?? []
  return sick.length ? ` (${sick.length} out of the pool: ${sick[0]?.fault?.message})` : ''
}

/** `2 GPUs`, `1 A100 GPU of at least 40 GiB`, `3 slices 1g.10gb`. */
export function gpuWords(count: number, { need }: Pick<Shape, 'need'>): string {
  const plural = count === 1 ? '' : 's'
  if (need?.mig) return `${count} slice${plural} ${need.mig}`
  if (need?.share) return `${count} share${plural} of ${formatBytes(need.share)}`
  const least = need?.memory ? ` of at least ${formatBytes(need.memory)}` : ''
  return `${count} ${need?.model ? `${need.model} ` : ''}GPU${plural}${least}`
}
