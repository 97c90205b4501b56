import { describe, expect, test } from 'vitest'
import type { MetricSeries } from '../../../contract/api/objects.ts'
import { parseSpec } from '../../../contract/workload/spec.ts'
import { experiment, task } from '../../testing/objects.ts'
import { curvesOf, differenceOf, labelsOf, resultsOf, type Run, unitFor } from './results.ts'
import { compareSettings, settingsOf } from '../../../contract/cluster/settings.ts'

const of = (input: object, tags = {}) => {
  const parsed = parseSpec({ name: 'a', ...input })
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  return settingsOf(experiment({ spec: parsed.spec, tags }))
}

describe('what was set', () => {
  test('the options of a command stand for themselves, whatever their spelling', () => {
    const { parameters, rest } = of(
      {
        command: 'SEED=1 python train.py --lr 3e-4 --name="a b" --amp optim.eps=1e-8 --shift -2 data',
        env: { WORKERS: 4 },
      },
      { note: 'good' },
    )
    expect(Object.fromEntries(parameters)).toEqual({
      SEED: '1',
      '--lr': '3e-4',
      '--name': 'a b',
      '--amp': '✓',
      'optim.eps': '1e-8',
      '--shift': '-2',
      $WORKERS: '4',
      '#note': 'good',
    })
    expect(rest.get('command')).toBe('… python train.py … data')
  })

  test('what differs is told from what does not, also where one has none', () => {
    const both = [of({ command: 'a --lr 1 --n 2' }), of({ command: 'a --lr 3 --n 2 --amp', timeout: '1h' })]
    const parameters = compareSettings(both.map((one) => one.parameters))
    expect(parameters).toEqual([
      { name: '--lr', values: ['1', '3'], differs: true },
      { name: '--n', values: ['2', '2'], differs: false },
      { name: '--amp', values: [undefined, '✓'], differs: true },
    ])
    const rest = compareSettings(both.map((one) => one.rest)).filter(({ differs }) => differs)
    expect(rest).toEqual([{ name: 'timeout', values: [undefined, '60 mins'], differs: true }])
  })
})

describe('their metrics', () => {
  const start = '2026-01-31T12:00:00.000Z'
  const at = (minutes: number) => new Date(Date.parse(start) + minutes * 60_000).toISOString()
  const run = (color: number, key: string, values: (number | 'NaN')[]): Run => {
    const points: MetricSeries['points'] = values.map((value, step) => [step, value, at(10 * step)])
    return {
      experiment: experiment({ id: `exp-x-${color}`, tasks: [task({ id: 't', started_at: start })] }),
      label: `run ${color}`,
      color,
      series: [{ key, task: 't', points }],
    }
  }

  test('the best is the lowest of a loss, the highest of a score, and what somebody says otherwise', () => {
    const loss = [run(0, 'val/loss', [3, 1, 2]), run(1, 'val/loss', [3, 2, 'NaN'])]
    expect(resultsOf(loss, new Set())).toEqual([
      {
        key: 'val/loss',
        lower: true,
        winner: 1,
        results: [
          { best: 1, step: 1, last: 2 },
          { best: 2, step: 1, last: null },
        ],
      },
    ])
    const scores = [run(0, 'f1', [0.5]), run(1, 'f1', [0.7]), run(2, 'other', [1])]
    expect(resultsOf(scores, new Set())[0]).toMatchObject({ winner: 0.7, results: [{}, {}, undefined] })
    expect(resultsOf(scores, new Set(['f1']))[0]?.winner).toBe(0.5)
    // Nothing to win against nobody.
    expect(resultsOf(scores, new Set())[1]?.winner).toBeUndefined()
  })

  test('what is more than the baseline says by how much, also where that is below nothing', () => {
    const told = [
      [1.5, 1],
      [0.5, 1],
      [-1, -2],
      [0.1 + 0.2, 0.2],
      [3, 0],
      [2, 2],
    ].map(([a = 0, b = 0]) => differenceOf(a, b).text)
    expect(told).toEqual(['+0.5 (+50%)', '-0.5 (-50%)', '+1 (+50%)', '+0.1 (+50%)', '+3', '±0'])
  })

  test('curves keep their colours, and count steps or the time since each one’s start', () => {
    const runs = [run(0, 'f1', [0.5, 0.6]), run(1, 'loss', [1]), run(4, 'f1', [0.7])]
    expect(unitFor(runs)).toBe('minutes')
    expect(curvesOf(runs, 'f1', 'step', 'minutes').map(({ color }) => color)).toEqual([0, 4])
    expect(curvesOf(runs, 'f1', 'time', 'minutes')[0]?.points).toEqual([
      [0, 0.5],
      [10, 0.6],
    ])
  })

  test('those of one name are told apart', () => {
    const named = (id: string, name: string) => experiment({ id, name })
    expect(labelsOf([named('exp-1-aa', 'x'), named('exp-2-bb', 'x'), named('exp-3-cc', 'y')])).toEqual([
      'x aa',
      'x bb',
      'y',
    ])
  })
})
