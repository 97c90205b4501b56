import { expect, it } from 'vitest'
import type { LoadPoint } from '../../../contract/cluster/nodes.ts'
import { thin } from '../../ui/chart-data.ts'
import { historyCurve } from './history.ts'

it('shows one missing interval as a gap, also in a downsampled curve', () => {
  const points = Array.from({ length: 2016 }, (_, n): LoadPoint => [n * 300, n % 7, 0, null]).toSpliced(
    1000,
    1,
  )
  const [curve] = historyCurve(
    { every_seconds: 300, points },
    'CPU',
    points.map(([, cpu]) => cpu),
  )
  const drawn = thin(curve!.points, 1200)
  expect(drawn.length).toBeLessThanOrEqual(1200)
  expect(drawn.filter(([, value]) => value === null)).toEqual([[300_000, null]])
})
