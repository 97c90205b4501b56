import { continuedFrom } from '../state/tasks/attempts.ts'
import { meets } from '../state/scheduling/constraints.ts'
import type { CapacityView, Take } from './capacity-view.ts'
import { addedFragmentation } from './fragmentation.ts'
import { type Gang, gpusOf, needsOneNode, type Part } from './gang.ts'
import type { Shape } from './shape.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'
import type { Surroundings } from './surroundings.ts'

/** The bound of each node on which capacity is held, by the node's index. */
export type Bounds = ReadonlyMap<number, Bound>
export const noBounds: Bounds = new Map()

export interface PlaceContext extends Pick<Surroundings, 'images' | 'upload' | 'inputs' | 'prefetched'> {
  readonly view: CapacityView
  /** Returns the node of each other replica of the same revision, if the workload is a replica. */
  readonly siblings?: (workload: string) => readonly (string | null | undefined)[]
}

/** The maximum number of distributions that are tried before a gang is considered not to fit. */
const mostTries = 200

/**
 * Tentatively places all tasks of a gang, in the order of `gang.tasks`, or returns undefined. The most demanding part
 * goes first, with bounded backtracking.
 */
export function placeGang(context: PlaceContext, gang: Gang, bounds: Bounds = noBounds): Take[] | undefined {
  if (!hasRoom(context.view, gang, bounds)) return undefined
  const wishes = { ...context, gang, failed: failedOn(gang), data: dataOf(gang, context) }
  if (!gang.workload.volumes) return placeAll(wishes, bounds)
  // A volume moves only if the gang does not fit on its current node.
  const current = gang.workload.volumes.flatMap(({ node }) => context.view.nodeCap(node ?? '') ?? [])
  for (const only of new Set([
    ...current,
    ...(needsOneNode(gang) ? bestFirst(wishes, bounds) : [undefined]),
  ])) {
    const takes = placeAll({ ...wishes, only }, bounds)
    if (takes) return takes
  }
  return undefined
}

/** Returns the nodes that can take the first part of a gang. */
function bestFirst(wishes: Wishes, bounds: Bounds): NodeCapacity[] {
  const [part] = wishes.gang.parts
  const candidates: Candidate[] = []
  if (part)
    eachCandidate(wishes, part.shape, bounds, (nodeCap, count, score) =>
      candidates.push({ nodeCap, count, score }),
    )
  const enough = candidates.filter(({ count }) => count >= (part?.tasks.length ?? 0))
  return enough.toSorted((a, b) => b.score - a.score).map(({ nodeCap }) => nodeCap)
}

function placeAll(wishes: Wishes, bounds: Bounds): Take[] | undefined {
  const { gang } = wishes
  if (gang.tasks.length === 1) return placeOne(wishes, bounds)
  const search: Search = { ...wishes, bounds: new Map(bounds), tries: mostTries, taken: new Map() }
  if (!placePart(search, 0)) return undefined
  return gang.tasks.map(({ id }) => {
    const take = search.taken.get(id)
    if (!take) throw new Error(`task ${id} of a placed gang has no place`)
    return take
  })
}

/** A quick necessary check: returns whether each part of the gang fits by itself. */
export function hasRoom(view: CapacityView, gang: Gang, bounds: Bounds = noBounds): boolean {
  for (const { shape, tasks } of gang.parts) {
    const { of, total } = view.capacity(shape)
    if (total < tasks.length) return false
    if (!bounds.size) continue
    let left = total
    bounds.forEach((bound, index) => {
      // Skip full nodes. Most nodes with a hold are full.
      const nodeCap = of[index] ? view.nodeCaps[index] : undefined
      if (nodeCap) left -= (of[index] ?? 0) - view.capacityWithin(shape, nodeCap, bound)
    })
    if (left < tasks.length) return false
  }
  return true
}

interface Wishes extends PlaceContext {
  readonly gang: Gang
  readonly failed: ReadonlySet<string>
  readonly data: ReadonlyMap<string, number>
  /** Restricts the gang to one node. */
  readonly only?: NodeCapacity | undefined
}

interface Search extends Wishes {
  readonly bounds: Map<number, Bound>
  readonly taken: Map<string, Take>
  tries: number
}

/** A fast path for the common gang of one task. It gives the same result as the full search. */
function placeOne(wishes: Wishes, bounds: Bounds): Take[] | undefined {
  const { view, gang, failed } = wishes
  const shape = gang.parts[0]?.shape
  if (!shape) return []
  const wide = gang.workload.placement === 'spread'
  const siblings = gang.workload.kind === 'replica' ? wishes.siblings?.(gang.workload.id) : undefined
  let best: { nodeCap: NodeCapacity; value: number; failed: boolean } | undefined
  eachCandidate(wishes, shape, bounds, (nodeCap, count, score) => {
    // The loss of one node must not take all replicas of an endpoint, which outweighs every other preference.
    const value = (wide ? count : score) - 1e9 * (siblings?.filter((id) => id === nodeCap.node).length ?? 0)
    const avoid = failed.size > 0 && failed.has(nodeCap.row.id)
    if (!best || (avoid === best.failed ? value > best.value : best.failed))
      best = { nodeCap, value, failed: avoid }
  })
  const take = best && view.take(shape, best.nodeCap, bounds.get(best.nodeCap.index))
  return take && [take]
}

/** The number of a part's tasks on each node. The first node gets the lowest ranks. */
type Spread = readonly { readonly nodeCap: NodeCapacity; readonly count: number }[]

function placePart(search: Search, at: number): boolean {
  const part = search.gang.parts[at]
  if (!part) return true
  for (const spread of spreads(search, part)) {
    if (search.tries-- <= 0) return false
    const undo = commit(search, part, spread)
    if (undo && placePart(search, at + 1)) return true
    undo?.()
  }
  return false
}

function commit(search: Search, { shape, tasks }: Part, spread: Spread): (() => void) | undefined {
  const { view, bounds, taken } = search
  const before = new Map(spread.map(({ nodeCap }) => [nodeCap.index, bounds.get(nodeCap.index)]))
  const takes: Take[] = []
  const undo = () => {
    for (const take of takes.toReversed()) view.giveBack(take)
    for (const [index, bound] of before) if (bound) bounds.set(index, bound)
  }
  let next = 0
  for (const { nodeCap, count } of spread)
    for (let each = 0; each < count; each++) {
      const bound = bounds.get(nodeCap.index)
      const take = view.take(shape, nodeCap, bound)
      const task = tasks[next++]
      if (!take || !task) {
        if (take) takes.push(take)
        undo()
        return undefined
      }
      takes.push(take)
      taken.set(task.id, take)
      if (bound) bounds.set(nodeCap.index, less(bound, take))
    }
  return undo
}

export const less = (bound: Bound, { shape, opened }: Take): Bound => ({
  cpu: bound.cpu - shape.cpu,
  memory: bound.memory - shape.memory,
  disk: bound.disk - shape.disk,
  gpu: bound.gpu - opened,
  without: bound.without,
})

/** Yields distributions of a part: the best one, then those without one of its nodes, then single nodes. */
function* spreads(search: Search, part: Part): Generator<Spread> {
  const candidates = candidatesFor(search, part.shape)
  const best = spreadOver(search, part, candidates)
  if (!best) return
  yield best
  // A gang with one part needs no backtracking.
  if (search.gang.parts.length === 1) return
  for (const { nodeCap } of best) {
    const other = spreadOver(
      search,
      part,
      candidates.filter((candidate) => candidate.nodeCap !== nodeCap),
    )
    if (other) yield other
  }
  for (const candidate of candidates) {
    if (candidate.count >= part.tasks.length) yield [{ nodeCap: candidate.nodeCap, count: part.tasks.length }]
  }
}

interface Candidate {
  readonly nodeCap: NodeCapacity
  readonly count: number
  readonly score: number
}

function candidatesFor(search: Search, shape: Shape): Candidate[] {
  const candidates: Candidate[] = []
  eachCandidate(search, shape, search.bounds, (nodeCap, count, score) =>
    candidates.push({ nodeCap, count, score }),
  )
  return candidates
}

/** Calls `found` for each node that fits the shape, with the number of tasks that fit and the node's score. */
function eachCandidate(
  wishes: Wishes,
  shape: Shape,
  bounds: Bounds,
  found: (nodeCap: NodeCapacity, count: number, score: number) => void,
): void {
  const { view, data, only } = wishes
  const { of, suits } = view.capacity(shape)
  const isNear = shape.imageName !== undefined || data.size > 0
  for (let index = 0; index < of.length; index++) {
    const known = of[index] ?? 0
    const nodeCap = known > 0 ? view.nodeCaps[index] : undefined
    if (!nodeCap || (only && nodeCap !== only)) continue
    const bound = bounds.size ? bounds.get(index) : undefined
    const count = bound ? view.capacityWithin(shape, nodeCap, bound) : known
    if (count === 0) continue
    const score = (suits[index] ??= suitability(view, shape, nodeCap))
    found(nodeCap, count, isNear ? score + nearness(wishes, shape, nodeCap) : score)
  }
}

/** Distributes a part. Nodes on which the gang has failed are used only if the others are insufficient. */
function spreadOver(search: Search, part: Part, candidates: readonly Candidate[]): Spread | undefined {
  const { gang, failed } = search
  const others = failed.size ? candidates.filter(({ nodeCap }) => !failed.has(nodeCap.row.id)) : candidates
  return (
    spreadAmong(gang, part, others) ??
    (others === candidates ? undefined : spreadAmong(gang, part, candidates))
  )
}

function spreadAmong(gang: Gang, part: Part, candidates: readonly Candidate[]): Spread | undefined {
  const total = candidates.reduce((sum, { count }) => sum + count, 0)
  const count = part.tasks.length
  if (total < count) return undefined
  const { placement, even } = gang.workload
  if (count === 1)
    return [{ nodeCap: (placement === 'spread' ? emptiest(candidates) : bestOf(candidates)).nodeCap, count }]
  if (even) return evenly(candidates, count, placement === 'spread')
  return placement === 'spread' ? widely(candidates, count) : tightly(candidates, count)
}

/** Packs the tasks onto the fewest nodes, with the tightest fit for the last node. */
function tightly(candidates: readonly Candidate[], count: number): Spread | undefined {
  const whole = candidates.filter((candidate) => candidate.count >= count)
  if (whole.length) return [{ nodeCap: bestOf(whole).nodeCap, count }]
  const byCapacity = candidates.toSorted((a, b) => b.count - a.count || b.score - a.score)
  const spread: { nodeCap: NodeCapacity; count: number }[] = []
  let left = count
  let at = 0
  for (; at < byCapacity.length && left > 0; at++) {
    const rest = byCapacity.slice(at)
    const last = rest.filter((candidate) => candidate.count >= left)
    const chosen = last.length ? tightest(last, left) : rest[0]
    if (!chosen) return undefined
    const part = Math.min(chosen.count, left)
    spread.push({ nodeCap: chosen.nodeCap, count: part })
    left -= part
  }
  return left > 0 ? undefined : inOrder(spread)
}

function tightest(candidates: readonly Candidate[], count: number): Candidate | undefined {
  return candidates.toSorted((a, b) => a.count - count - (b.count - count) || b.score - a.score)[0]
}

/** Puts the same number of tasks on each chosen node. It uses the fewest nodes or, with `wide`, the most. */
function evenly(candidates: readonly Candidate[], count: number, wide: boolean): Spread | undefined {
  const numbers = Array.from({ length: Math.min(count, candidates.length) }, (_, at) => at + 1)
  for (const nodes of wide ? numbers.toReversed() : numbers) {
    if (count % nodes !== 0) continue
    const each = count / nodes
    const able = candidates.filter((candidate) => candidate.count >= each)
    if (able.length < nodes) continue
    const chosen = able.toSorted((a, b) => (wide ? b.count - a.count : 0) || b.score - a.score)
    return inOrder(chosen.slice(0, nodes).map(({ nodeCap }) => ({ nodeCap, count: each })))
  }
  return undefined
}

/** Distributes the tasks round-robin, starting with the node that has the most free capacity. */
function widely(candidates: readonly Candidate[], count: number): Spread {
  const order = candidates.toSorted((a, b) => b.count - a.count || b.score - a.score)
  const spread = order.map(({ nodeCap }) => ({ nodeCap, count: 0 }))
  for (let left = count; left > 0;)
    for (const [at, place] of spread.entries()) {
      if (left === 0) break
      if (place.count >= (order[at]?.count ?? 0)) continue
      place.count++
      left--
    }
  return inOrder(spread.filter((place) => place.count > 0))
}

const inOrder = (spread: { nodeCap: NodeCapacity; count: number }[]): Spread =>
  spread.toSorted((a, b) => b.count - a.count || a.nodeCap.index - b.nodeCap.index)

function bestOf(candidates: readonly Candidate[]): Candidate {
  return candidates.reduce((best, candidate) => (candidate.score > best.score ? candidate : best))
}

function emptiest(candidates: readonly Candidate[]): Candidate {
  return candidates.reduce((best, candidate) => (candidate.count > best.count ? candidate : best))
}

/** Returns a locality bonus for the image and data that are already on the node. */
function nearness({ images, data }: Wishes, shape: Shape, { row }: NodeCapacity): number {
  const image = shape.imageName !== undefined && images(row.id).has(shape.imageName) ? 300 : 0
  return image + Math.min(200, (data.get(row.id) ?? 0) / bytesPerPoint)
}

/**
 * Scores a node by affinities, then by low GPU fragmentation, then by tightness of fit. Higher is better. Tasks without GPUs
 * avoid nodes that have GPUs.
 */
function suitability(view: CapacityView, shape: Shape, nodeCap: NodeCapacity): number {
  let value = 0
  for (const affinity of shape.affinities) if (meets(nodeCap.row, affinity)) value += affinity.weight * 1000
  value -= 100 * addedFragmentation(view, shape, nodeCap) + leftOver(shape, nodeCap)
  if (gpusOf(shape) > 0) return value - 4 * nodeCap.gpu
  return value - (nodeCap.devices.length ? 500 + 10 * nodeCap.gpu : 0)
}

/** Returns the average fraction of the node's CPU and memory that stays free after the task is placed. */
function leftOver(shape: Shape, { row, cpu, memory }: NodeCapacity): number {
  const { allocatable } = row
  if (!allocatable) return 1
  return ((cpu - shape.cpu) / (allocatable.cpu * 1000) + (memory - shape.memory) / allocatable.memory) / 2
}

/** Returns the nodes on which an attempt of the gang has failed. */
function failedOn({ tasks }: Gang): ReadonlySet<string> {
  const nodes = new Set<string>()
  for (const { past } of tasks)
    for (const { node, failed } of past ?? []) if (failed && node !== null) nodes.add(node)
  return nodes
}

const bytesPerPoint = 100 * 1024 ** 2

/** Returns, by node, the bytes of the gang's code, packages, models, datasets, inputs and earlier outputs that are there. */
function dataOf(
  { workload, tasks }: Gang,
  { upload, inputs, prefetched }: PlaceContext,
): ReadonlyMap<string, number> {
  const data = new Map<string, number>()
  const code = workload.code === null ? undefined : upload(workload.code)
  for (const stored of [
    code && { ...code, bytes: code.tree?.bytes ?? code.bytes },
    ...(inputs?.(workload.id) ?? []),
    ...tasks.map(({ past }) => continuedFrom(past)?.artifacts),
  ])
    for (const node of stored?.holders ?? []) data.set(node, (data.get(node) ?? 0) + (stored?.bytes ?? 0))
  // A prefetch also counts the files that its node stores anyway.
  for (const { id } of tasks)
    for (const { node, bytes } of prefetched?.(id) ?? []) data.set(node, Math.max(data.get(node) ?? 0, bytes))
  return data
}
