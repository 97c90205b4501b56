// The layout of the timeline's rows, and the movement of the selection among their bars.
import type { Timeline, TimelineBar, TimelineGpu, TimelineNode } from '../../../contract/cluster/timeline.ts'

export type Reservation = TimelineNode['reservations'][number]

export interface Row {
  readonly node: TimelineNode
  /** Absent in the node's own row, which has its reservations. */
  readonly gpu: TimelineGpu | undefined
  readonly items: Item[]
  /** The largest number of bars above each other. */
  lanes: number
}

export interface Item {
  /** Stays the same when the timeline is read again. */
  readonly key: string
  readonly row: Row
  readonly bar: TimelineBar | Reservation
  readonly lane: number
}

const maxLanes = 16

/** Returns a node's own row and those of its GPUs. */
export const rowsOf = (node: TimelineNode): Row[] => [undefined, ...node.gpus].map((gpu) => rowOf(node, gpu))

function rowOf(node: TimelineNode, gpu: TimelineGpu | undefined): Row {
  const row: Row = { node, gpu, items: [], lanes: 1 }
  const ends: number[] = []
  for (const bar of gpu?.bars ?? node.reservations) {
    // The next attempt can appear to start a moment early, because times are rounded.
    let lane = ends.findIndex((end) => end <= bar.start + 1)
    if (lane < 0) lane = ends.length < maxLanes ? ends.length : ends.indexOf(Math.min(...ends))
    ends[lane] = endOf(bar)
    row.lanes = ends.length
    row.items.push({
      key: `${node.name} ${gpu?.uuid} ${lane} ${bar.start} ${'job' in bar && bar.job?.id}`,
      row,
      bar,
      lane,
    })
  }
  return row
}

/** A running job may hold its GPU until its time limit. */
export const endOf = (bar: Item['bar']): number =>
  'state' in bar && bar.state === 'running' ? Math.max(bar.end, bar.limit ?? Infinity) : bar.end

function nearest(row: Row | undefined, time: number): Item | undefined {
  const distance = ({ bar }: Item) => Math.max(bar.start - time, time - bar.end, 0)
  return row?.items.reduce((best, item) => (distance(item) < distance(best) ? item : best))
}

/** Returns the bar that a key selects, or undefined for another key. Moves between rows stay near `time`. */
export function moved(
  all: readonly Row[],
  current: Item | undefined,
  key: string,
  time: number,
): Item | undefined {
  if (!/^(Arrow|Page|Home|End)/.test(key)) return undefined
  const rows = all.filter(({ items }) => items.length)
  if (!current) return nearest(rows[0], time)
  const { items, node } = current.row
  const at = rows.indexOf(current.row)
  const targets: Record<string, Item | undefined> = {
    ArrowLeft: items[items.indexOf(current) - 1],
    ArrowRight: items[items.indexOf(current) + 1],
    Home: items[0],
    End: items.at(-1),
    ArrowUp: nearest(rows[at - 1], time),
    ArrowDown: nearest(rows[at + 1], time),
    PageUp: nearest(
      rows.slice(0, at).findLast((row) => row.node !== node),
      time,
    ),
    PageDown: nearest(
      rows.slice(at).find((row) => row.node !== node),
      time,
    ),
  }
  return targets[key] ?? current
}

/** Returns SVG paths for the areas below and above a load curve, and for its gaps. A step is 1 wide and 100 high. */
export function loadPaths(load: TimelineGpu['load'], { from, to, now, load_step_seconds }: Timeline) {
  const length = Math.round((Math.min(now, to) - from) / load_step_seconds)
  const steps = Array.from({ length }, (_, at) => load[at] ?? null)
  const area = (edge: number, percentOf: (one: number | null) => number) =>
    `M0 ${edge}${steps.map((one) => `V${100 - percentOf(one)}h1`).join('')}V${edge}Z`
  return {
    busy: area(100, (one) => one ?? 0),
    idle: area(0, (one) => one ?? 100),
    unknown: area(100, (one) => (one === null ? 100 : 0)),
  }
}
