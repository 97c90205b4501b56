import type { Media } from '../../../../contract/tracking/media.ts'
import { integerOf, messageOf } from '../../host/protobuf.ts'

type Histogram = Extract<Media, { type: 'histogram' }>

const mostBins = 256

function floatsOf(bytes: Buffer = Buffer.alloc(0), size = 8): number[] {
  if (bytes.length > 100_000 * size) throw new RangeError('a histogram has too many bins')
  return Array.from({ length: bytes.length / size }, (_, at) =>
    size === 8 ? bytes.readDoubleLE(8 * at) : bytes.readFloatLE(4 * at),
  )
}

/**
 * Decodes a HistogramProto, which has the upper limit of each bin. As in TensorBoard, the empty bins at both ends are
 * dropped, and the smallest and largest value become the outer edges. Throws RangeError.
 */
export function histogramOf(bytes: Buffer | undefined): Histogram | undefined {
  const fields = messageOf(bytes)
  const [min = 0, max = 0] = [1, 2].map((number) => fields.get(number)?.readDoubleLE())
  const limits = floatsOf(fields.get(6))
  const counts = floatsOf(fields.get(7))
  const first = counts.findIndex((one) => one > 0)
  const last = counts.findLastIndex((one) => one > 0)
  if (first < 0) return undefined
  return checked([min, ...limits.slice(first, last), max].map(Math.fround), counts.slice(first, last + 1))
}

/** Decodes a tensor with one row of left edge, right edge and count for each bin. Throws RangeError. */
export function histogramOfTensor(bytes: Buffer | undefined): Histogram | undefined {
  const tensor = messageOf(bytes)
  const isDouble = integerOf(tensor.get(1)) === 2
  const cells = floatsOf(tensor.get(4) ?? tensor.get(isDouble ? 6 : 5), isDouble ? 8 : 4)
  const column = (index: number) => cells.filter((_, at) => at % 3 === index)
  return column(2).some(Boolean) ? checked([...column(0), ...column(1).slice(-1)], column(2)) : undefined
}

function checked(edges: number[], counts: number[]): Histogram {
  if (edges.length !== counts.length + 1 || ![...edges, ...counts].every(Number.isFinite))
    throw new RangeError('a histogram is incomplete or not finite')
  // With bins that the user has chosen, or after rounding, an edge can lie outside the range of the values.
  let highest = -Infinity
  const rising = edges.map((edge) => (highest = Math.max(highest, edge)))
  return {
    type: 'histogram',
    ...(counts.length > mostBins ? joined(rising, counts) : { edges: rising, counts }),
  }
}

/** PyTorch's default has up to 1,500 bins, most of them tiny and next to zero. This joins the narrow ones. */
function joined(allEdges: readonly number[], allCounts: readonly number[]) {
  const min = allEdges[0] ?? 0
  const max = allEdges.at(-1) ?? 0
  const edges = [min]
  const counts = [] as number[]
  let sum = 0
  for (const [at, count] of allCounts.entries()) {
    const edge = allEdges[at + 1] ?? max
    sum += count
    if (edge - (edges.at(-1) ?? min) <= (max - min) / mostBins && at < allCounts.length - 1) continue
    edges.push(edge)
    counts.push(sum)
    sum = 0
  }
  return { edges, counts }
}
