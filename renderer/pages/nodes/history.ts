import type { NodeLoad } from '../../../contract/cluster/nodes.ts'
import type { Curve } from '../../ui/chart-data.ts'

/** Returns the curve of one value per point, with a gap wherever an interval is missing, or none without values. */
export function historyCurve(load: NodeLoad, label: string, values: readonly (number | null)[]): Curve[] {
  const points = load.points.flatMap(([at], index): Curve['points'] => {
    const expected = (load.points[index - 1]?.[0] ?? at) + load.every_seconds
    const point = [at, values[index] ?? null] as const
    return at > expected ? [[expected, null], point] : [point]
  })
  return values.some((value) => value !== null) ? [{ label, points }] : []
}
