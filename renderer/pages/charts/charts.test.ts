import { describe, expect, test } from 'vitest'
import type { RunSeries } from '../../../contract/tracking/run.ts'
import { metricSummary, run } from '../../testing/objects.ts'
import { type Curve, ticksOf, valueAt } from '../../ui/chart-data.ts'
import { runSubject, type Subject } from '../runs/subjects.ts'
import { csvOf, curvesOf, type LoadedLine, unitFor } from './curves.ts'
import { layoutOf, linesOf } from './layout.ts'
import { scaleOf } from './scale.ts'

/** One point per ten minutes. */
function line(steps: number[], values: RunSeries['points'][number][1][], group?: string): LoadedLine {
  const points: RunSeries['points'] = values.map((value, at) => [steps[at]!, value, 5000 + at * 600_000])
  return {
    run: 'r',
    name: '=a',
    label: 'a',
    key: 'loss',
    color: 0,
    group,
    count: points.length,
    start_time: 5000,
    points,
  }
}
const xs = ({ points }: Curve) => points.map(([x]) => x)
const ys = ({ points }: Curve) => points.map(([, y]) => y)

describe('curves', () => {
  test('smooths a chart curve and shows a NaN value as a gap', () => {
    const curves = curvesOf([line([0, 1, 2], [4, 'NaN', 1])], 'step', 1, 0.5)
    expect(curves.map(ys)).toEqual([
      [4, null, 1],
      [4, null, 2],
    ])
    expect(curves[0]?.style).toBe('faint')
    expect(valueAt(curves[1]!, 1)).toBe('NaN')
  })

  test("a metric chart's x-axis can show the point number, elapsed time or wall-clock time", () => {
    const lines = [line([0, 0], [5, 6])]
    expect(curvesOf(lines, 'step', 1, 0).map(xs)).toEqual([[0, 1]])
    expect(unitFor(lines)).toBe('minutes')
    expect(curvesOf(lines, 'elapsed', 60_000, 0).map(xs)).toEqual([[0, 10]])
    expect(curvesOf(lines, 'time', 1000, 0).map(xs)).toEqual([[5, 605]])
  })

  test('sorts the points by a metric on the x axis, and averages those with the same x', () => {
    const points: RunSeries['points'] = [
      [0, 1, 0, 0.5],
      [1, 2, 0, 0.1],
      [2, 4, 0, 0.1],
    ]
    expect(curvesOf([{ ...line([], []), points }], 'metrics.lr', 1, 0)[0]?.points).toEqual([
      [0.1, 3],
      [0.5, 1],
    ])
  })

  test('a chart of grouped runs interpolates between steps, but not past the end of a run', () => {
    const curves = curvesOf(
      [line([0, 2], [0, 4], 'g'), line([0, 1, 2, 3], [2, 6, 'Infinity', 9], 'g')],
      'step',
      1,
      0,
    )
    expect(curves.map(ys)).toEqual([
      [2, 6, 4, 9],
      [0, 2, 4, 9],
      [1, 4, 4, 9],
    ])
    expect(curves[2]).toMatchObject({ label: 'g (2)', marks: [[2, 'Infinity']] })
  })

  test("a chart's CSV export keeps infinite values and escapes spreadsheet formulas", async () => {
    expect(await csvOf([line([7], ['-Infinity'])])).toContain(`r,"'=a",loss,7,5000,-Infinity`)
  })
})

describe('layout', () => {
  const metrics = { val_loss: metricSummary(2, 1), 'train/loss': metricSummary(2, 1), f1: metricSummary(1) }
  const subjects = ['10', '2', '10'].map((size) => runSubject(run({ metrics, params: { size } })))

  test('puts training and validation loss in one chart only for a single run', () => {
    const keys = Object.keys(metrics)
    expect(layoutOf(subjects.slice(0, 1), keys)).toEqual({
      charts: [{ title: 'loss', keys: ['train/loss', 'val_loss'], axis: 'step' }],
      values: ['f1'],
    })
    expect(layoutOf(subjects, keys).charts.map(({ title }) => title)).toEqual(['val_loss', 'train/loss'])
  })

  test('takes the default x axis from the most specific tag, unless a run lacks that metric', () => {
    const keys = ['epoch', 'system/cpu', 'tokens', 'train/loss', 'val/acc', 'val/loss']
    const all = Object.fromEntries(keys.map((key) => [key, metricSummary(2, 1)]))
    const tags = {
      'submarine.x_axis.*': 'tokens',
      'submarine.x_axis.val/*': 'epoch',
      'submarine.x_axis.val/acc': 'tokens',
    }
    const declared = runSubject(run({ metrics: all, tags }))
    const axesOf = (...others: Subject[]) =>
      Object.fromEntries(layoutOf([declared, ...others], keys).charts.map(({ title, axis }) => [title, axis]))
    expect(axesOf()).toEqual({
      'val/acc': 'metrics.tokens',
      'val/loss': 'metrics.epoch',
      'train/loss': 'metrics.tokens',
      'system/cpu': 'elapsed',
      epoch: 'metrics.tokens',
      tokens: 'step',
    })
    expect(axesOf(subjects[0]!)).toMatchObject({ 'train/loss': 'step', 'val/loss': 'metrics.epoch' })
  })

  test('runs in the same group have the same color in a chart', () => {
    expect(linesOf(subjects, ['val_loss'], 'size').map(({ color }) => color)).toEqual([1, 0, 1])
  })
})

describe('scales', () => {
  test('chooses a linear, logarithmic or categorical axis from the values', () => {
    expect(scaleOf(['1', '2', '5', undefined]).positions).toEqual([0, 0.25, 1, undefined])
    expect(scaleOf(['1e-4', '0.001', '0.01']).positions[1]).toBeCloseTo(0.5)
    expect(scaleOf(['None', '10', '2']).positions).toEqual([1, 0.5, 0])
    expect(scaleOf([3, NaN, Infinity]).positions).toEqual([0.5, undefined, undefined])
    expect(scaleOf([undefined]).ticks).toEqual([])
  })

  test('chooses round tick values for narrow and very wide logarithmic axes', () => {
    expect(ticksOf(0.89, 0.98, true)).toEqual([0.9, 0.92, 0.94, 0.96, 0.98])
    expect(ticksOf(0.02, 2, true)).toEqual([0.03, 0.1, 0.3, 1])
    expect(ticksOf(1e-300, 1e300, true)).toHaveLength(7)
  })
})
