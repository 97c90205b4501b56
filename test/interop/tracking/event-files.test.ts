import path from 'node:path'
import { expect, test } from 'vitest'
import { collectorRig } from '../../../agent/node/testing/event-files.ts'
import { commands } from '../../setup/needs.ts'
import { exec } from '../serving/cluster.ts'
import { trainersPrefix } from './programs.ts'

test(
  'reads the same scalars from event files as TensorBoard',
  { ...commands('micromamba'), timeout: 1_200_000 },
  async () => {
    const { folder, collector, points, notes, log } = await collectorRig({ eventsDirectory: 'output/other' })
    const script = path.join(import.meta.dirname, 'tensorboard/write_events.py')
    const { stdout } = await exec(`${trainersPrefix()}/bin/python`, [script], {
      cwd: folder.output,
      maxBuffer: 2 ** 24,
    })
    const theirs = Object.entries(JSON.parse(stdout) as Record<string, [number, string, number][]>).map(
      ([name, all]) =>
        [
          name
            .replace(/\/top.k.(\w+):top\/k/, ':top/k/$1')
            .replace(/\/[\d.]+:best/, ':best')
            .replace(/keras\/(\w+):/, 'keras:$1/'),
          all.map(([step, value, time]) => [step, Number(value), time]),
        ] as const,
    )
    await collector.finish(new AbortController().signal)
    const ours = [...Map.groupBy(points, ({ part, key }) => `${part}:${key}`)].map(
      ([name, all]) => [name, all.map(({ step, value, time }) => [step, value, time])] as const,
    )
    expect(theirs).toHaveLength(23)
    expect(Object.fromEntries(ours)).toEqual(Object.fromEntries(theirs))
    expect(log.mock.calls.map(([, , , params]) => params).filter(Boolean)).toEqual(
      Array(2).fill({ lr: '0.1', net: 'mlp' }),
    )
    expect(notes).toEqual([expect.stringMatching(/output\/corrupt\/.* is corrupt/)])
  },
)

test(
  "reads from Lightning's CSVLogger what the trainer has logged",
  { ...commands('micromamba'), timeout: 1_200_000 },
  async () => {
    const { folder, collector, points, log } = await collectorRig()
    const script = path.join(import.meta.dirname, 'tensorboard/write_csv.py')
    const { stdout } = await exec(`${trainersPrefix()}/bin/python`, [script], { cwd: folder.output })
    await collector.finish(new AbortController().signal)
    const logged = JSON.parse(stdout) as [key: string, step: number, value: number][]
    expect(new Set(logged.map(([key]) => key))).toEqual(new Set(['epoch', 'loss', 'val/loss']))
    expect(points.map(({ key, step, value }) => [key, step, value]).sort()).toEqual(logged.sort())
    expect(log.mock.calls[0]?.[3]).toEqual({ lr: '0.01', name: 'a: b' })
  },
)
