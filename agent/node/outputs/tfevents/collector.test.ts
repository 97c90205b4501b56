// test/interop/tracking/event-files.test.ts compares the decoding with TensorBoard's.
import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdirSync, rmSync, symlinkSync } from 'node:fs'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ProblemError } from '../../../../contract/index.ts'
import { writeBaseline } from '../../attempt/baseline.ts'
import { collectorRig, framed, header } from '../../testing/event-files.ts'
import { scalarsOf } from './scalars.ts'

const { signal } = new AbortController()
const name = 'events.out.tfevents.1700000000.host'

/** The event {step, summary: {value: {tag: "loss", simple_value: 1}}}. */
const event = (step: number) =>
  Buffer.from([16, step, 42, 13, 10, 11, 10, 4, ...Buffer.from('loss'), 21, 0, 0, 128, 63])
const loss = (step: number) => framed(event(step))

function write(directory: string, ...records: Buffer[]): void {
  mkdirSync(directory, { recursive: true })
  appendFileSync(`${directory}/${name}`, Buffer.concat(records))
}

test('reads each complete TensorBoard record once and skips oversized ones', async () => {
  const { folder, collector, points } = await collectorRig()
  const all = Buffer.concat([loss(1), framed(Buffer.alloc(2 ** 20)), loss(2)])
  for (const [from, to, steps] of [
    [0, 5, []],
    [5, 500_000, [1]],
    [500_000, -1, [1]],
    [-1, undefined, [1, 2]],
  ] as const) {
    write(folder.output, all.subarray(from, to))
    await collector.finish(signal)
    expect(points.map(({ step }) => step)).toEqual(steps)
  }
})

test('imports metrics from new TensorBoard files, but not from files uploaded with the code', async () => {
  const { folder, collector, points } = await collectorRig()
  write(`${folder.code}/logs/version_0`, loss(0))
  await writeBaseline(folder, signal)
  for (const directory of ['version_1/train', 'version_1/validation', 'version_2'])
    write(`${folder.code}/logs/${directory}`, loss(1))
  await collector.finish(signal)
  expect(points.map(({ part, key }) => [part, key])).toEqual([
    [undefined, 'train/loss'],
    [undefined, 'validation/loss'],
    ['logs/version_2', 'loss'],
  ])
})

test('stops reading a TensorBoard event file that is replaced by a symlink or a pipe', async () => {
  const {
    root,
    folder: { output },
    collector,
    points,
  } = await collectorRig()
  write(`${root}/secret`, loss(1))
  for (const one of ['a', 'b', 'c']) write(`${output}/${one}`)
  await collector.finish(signal)
  for (const one of ['a', `b/${name}`, `c/${name}`]) rmSync(`${output}/${one}`, { recursive: true })
  symlinkSync(`${root}/secret`, `${output}/a`)
  symlinkSync(`${root}/secret/${name}`, `${output}/b/${name}`)
  execFileSync('mkfifo', [`${output}/c/${name}`])
  await collector.finish(signal)
  expect(points).toEqual([])
})

test('TensorBoard import retains scalars before a corrupt record, and limits the file count', async () => {
  const { folder, collector, points, notes } = await collectorRig()
  for (const [step, bad] of [header(2n ** 64n - 1n), Buffer.alloc(20), framed(Buffer.of(255))].entries())
    write(`${folder.code}/${step}`, loss(step), bad, loss(9))
  for (let index = 0; index < 1000; index++) appendFileSync(`${folder.output}/${name}.${index}`, '')
  await collector.finish(signal)
  expect(points.map(({ step }) => step)).toEqual([0, 1, 2])
  expect(notes.join()).toMatch(/more than 1000 event files.*code\/1.*corrupt.*code\/2.*corrupt/)
})

test('retries storing TensorBoard metrics briefly if there is no leader, but not if rejected', async () => {
  const { folder, collector, points, notes, log } = await collectorRig({}, 1000)
  const outcomes = [
    () => Promise.reject(new ProblemError('no_leader')),
    () => Promise.reject(new ProblemError('conflict', 'archived')),
    () => new Promise(() => undefined),
  ]
  for (const [step, outcome] of outcomes.entries()) {
    log.mockImplementationOnce(outcome)
    write(folder.output, loss(step))
    await collector.finish(signal)
  }
  expect(points.map(({ step }) => step)).toEqual([0])
  expect(notes.join()).toMatch(/archived.*could not be stored in time/)
})

test('throws only RangeError when decoding a corrupt TensorBoard event', async () => {
  await fc.assert(
    fc.property(fc.nat(16), fc.uint8Array({ maxLength: 12 }), (at, bytes) => {
      const record = event(1)
      Buffer.from(bytes).copy(record, at)
      try {
        scalarsOf(record, new Set(['loss']))
      } catch (error) {
        expect(error).toHaveProperty('name', 'RangeError')
      }
    }),
    { numRuns: 2000 },
  )
})

test.each([
  // Each value has the tag "a" and the image "BM".
  ['tiny images', '0a090a016122042202424d', 'more than 5000 files'],
  ['values without content', '0a090a0761616161616161', 'more than 20000 fields'],
])('skips a TensorBoard record with very many %s, and reads on', async (_, value, warning) => {
  const { folder, collector, points, media, warn } = await collectorRig()
  const values = Buffer.from(value.repeat(30_000), 'hex')
  const length = [0, 7, 14].map((shift) => ((values.length >> shift) & 127) | (shift < 14 ? 128 : 0))
  write(folder.output, framed(Buffer.concat([Buffer.of(42, ...length), values])), loss(1))
  await collector.finish(signal)
  expect(JSON.stringify(warn.mock.calls)).toContain(warning)
  expect([points.length, media.mock.calls.length]).toEqual([1, 0])
})
