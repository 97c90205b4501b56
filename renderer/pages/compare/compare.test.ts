import { describe, expect, test } from 'vitest'
import { parseSpec } from '../../../contract/workload/spec.ts'
import { experiment, metricSummary, run } from '../../testing/objects.ts'
import { runSubject, labelled } from '../runs/subjects.ts'
import { differenceOf, resultsOf } from './results.ts'
import { compareSettings, settingsOf } from '../../../contract/cluster/settings.ts'

const of = (input: object, tags = {}) => {
  const parsed = parseSpec({ name: 'a', ...input })
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  return settingsOf(experiment({ spec: parsed.spec, tags }))
}

describe('settings comparison', () => {
  test('the experiment comparison reads parameters from command options, variables and tags', () => {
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

  test('the experiment comparison marks settings that differ or are missing', () => {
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

describe('metrics comparison', () => {
  test('picks the lowest loss or the highest score as the best result by default', () => {
    const subjects = [
      run({ metrics: { valLoss: metricSummary(3, 1, 2), f1: metricSummary(0.5) } }),
      run({ metrics: { valLoss: { ...metricSummary(3, 2), last: 'NaN' }, f1: metricSummary(0.7) } }),
      run({ metrics: { f1: metricSummary(NaN), other: metricSummary(1) } }),
    ].map(runSubject)
    expect(resultsOf(subjects, 'valLoss', false)).toMatchObject({
      winner: 1,
      results: [{ best: 1, last: 2 }, { best: 2, last: NaN }, undefined],
    })
    expect(resultsOf(subjects, 'f1', false).winner).toBe(0.7)
    expect(resultsOf(subjects, 'f1', true).winner).toBe(0.5)
    expect(resultsOf(subjects, 'other', false).winner).toBeUndefined()
  })

  test("shows a metric's difference from the baseline run, even for a zero or negative baseline", () => {
    const differences = [
      [1.5, 1],
      [0.5, 1],
      [-1, -2],
      [0.1 + 0.2, 0.2],
      [3, 0],
      [2, 2],
    ].map(([a = 0, b = 0]) => differenceOf(a, b).text)
    expect(differences).toEqual(['+0.5 (+50%)', '-0.5 (-50%)', '+1 (+50%)', '+0.1 (+50%)', '+3', '±0'])
  })

  test('appends an ID suffix to duplicate run names', () => {
    const runs = [run({ id: '00aaaa' }), run({ id: '00bbbb' }), run({ name: 'y' })]
    expect(labelled(runs.map(runSubject)).map(({ name }) => name)).toEqual(['run aaaa', 'run bbbb', 'y'])
  })
})

test('labels runs by what differs, and gives a run the same color in every view', () => {
  const subject = (id: string, params: Record<string, string>) =>
    runSubject(run({ id, name: 'train', params }))
  const all = [
    subject('r1', { lr: '0.1', seed: '1', depth: '4' }),
    subject('r2', { lr: '0.01', seed: '1', depth: '4' }),
    subject('r3', { lr: '0.01', seed: '2', depth: '4' }),
  ]
  const shown = labelled(all)
  expect(shown.map(({ name }) => name)).toEqual([
    'train lr=0.1 seed=1',
    'train lr=0.01 seed=1',
    'train lr=0.01 seed=2',
  ])
  expect(new Set(shown.map(({ color }) => color)).size).toBe(3)
  expect(labelled([all[2]!, all[0]!]).map(({ color }) => color)).toEqual([shown[2]?.color, shown[0]?.color])
})
