// Unless noted, the expected curves are those that `tensorboard --logdir` 2.22 serves for the same calls of tensorboardX.
import { appendFileSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { admin, World } from '../../../api/testing/world.ts'
import { createServices } from '../../../compose/services.ts'
import { collectorRig, framed } from '../../testing/event-files.ts'

/** Events in time order, as "WRITER TAG STEP VALUE" or "WRITER purge STEP". Tags have one letter. */
type Events = readonly string[]

function recordOf([tag = '', step, value]: string[], ms: number): Buffer {
  const head = [9, ...Buffer.from(Float64Array.of(ms / 1000).buffer), 16, Number(step)]
  const number = Buffer.from(Float32Array.of(Number(value)).buffer)
  const body = tag === 'purge' ? [58, 2, 8, 1] : [42, 10, 10, 8, 10, 1, tag.charCodeAt(0), 21, ...number]
  return framed(Buffer.from([...head, ...body]))
}

async function cluster() {
  const world = await World.create(1)
  const deps = world.deps()
  const api = createServices(deps)
  onTestFinished(() => api.close().then(() => world.close()))
  const [id = ''] = world.submit('exp-1', { owner: 'admin' })
  world.run('exp-1')
  const task = world.log.state.tasks.get(id)!

  /** Runs a new collector, as a retry or a restarted agent does. Returns the curves as "STEP:VALUE …" by tag. */
  async function collect(events: Events, { isLive = false, startMs = 0, tickMs = 1 } = {}) {
    const { folder, collector, log, rewind, notes } = await collectorRig()
    log.mockImplementation((_, points, part) =>
      api.runs.logForTask(task, points, part, undefined, 'tensorboard'),
    )
    rewind.mockImplementation((_, ...rest) => api.runs.rewindForTask(task, ...rest))
    for (const [at, line] of events.entries()) {
      const [writer, ...event] = line.split(' ')
      appendFileSync(
        `${folder.output}/events.out.tfevents.1.${writer}`,
        recordOf(event, startMs + at * tickMs),
      )
      if (isLive || at === events.length - 1) await collector.finish(new AbortController().signal)
    }
    expect(notes).toEqual([])
    const { series } = await api.metrics.read(admin, 'exp-1', { max_points: 100 })
    return Object.fromEntries(
      series.map(({ key, points }) => [key, points.map(([step, value]) => `${step}:${value}`).join(' ')]),
    )
  }
  return { collect, api, task, usage: () => deps.tracking.read('usage') }
}

const diverged = Array.from({ length: 10 }, (_, step) => `a x ${step} ${step < 6 ? 1 : 99}`)
const resumed = ['b x 6 0.25', 'b x 7 0.125']
const x = '0:1 1:1 2:1 3:1 4:1 5:1 6:0.25 7:0.125'

describe.for([true, false])('event files (read while they grow: %s)', (isLive) => {
  test.for<[string, Events, object]>([
    // The y curve follows TensorBoard's EventAccumulator. The TensorBoard server waits for the tag's next value.
    [
      'purge_step',
      [...diverged, 'a y 4 1', 'a y 8 99', 'a z 8 99', 'b purge 6', ...resumed],
      { x, y: '4:1' },
    ],
    ['a new writer that repeats steps', [...diverged, 'a y 8 99', ...resumed], { x, y: '8:99' }],
    ['a writer that returns to an earlier step', [...diverged, 'a x 6 0.25', 'a x 7 0.125'], { x }],
    ['values without steps', ['a x 0 3', 'a x 0 2', 'a x 0 1'], { x: '0:1' }],
    ['ranks that log the same steps', ['a x 0 1', 'b x 0 2', 'a x 1 1', 'b x 1 2'], { x: '0:2 1:2' }],
    [
      'a rank that starts late',
      ['a purge 0', 'a x 0 1', 'b purge 0', 'b y 0 2', 'a x 1 1'],
      { x: '0:1 1:1', y: '0:2' },
    ],
    // As with --load_fast=false. The fast loader drops step 2 if it reads the files after the end.
    ['writers that take turns', ['a x 0 1', 'b x 1 2', 'a x 2 1', 'b x 3 2'], { x: '0:1 1:2 2:1 3:2' }],
  ])(
    "imported metrics match TensorBoard's curves for %s, even when imported twice",
    async ([, events, curves]) => {
      const { collect, usage } = await cluster()
      expect(await collect(events, { isLive })).toEqual(curves)
      const before = await usage()
      expect(await collect(events, { isLive })).toEqual(curves)
      expect(await usage()).toEqual(before)
    },
  )

  test('discards TensorBoard steps that a resumed run replaces, even with equal timestamps', async () => {
    const { collect } = await cluster()
    expect(await collect([...diverged, 'b purge 6', ...resumed], { isLive, tickMs: 0 })).toEqual({ x })
  })
})

test('a retried task replaces TensorBoard steps after its checkpoint, even without the old files', async () => {
  const { collect, api, task } = await cluster()
  await collect(diverged)
  expect(await collect(resumed, { startMs: 1000 })).toEqual({ x })
  const { metrics } = await api.runs.get({ ...task, kind: 'task', task: task.id }, 'self')
  expect(metrics['x']).toMatchObject({ count: 8, step: 7, last: 0.125, min: 0.125, max: 1 })
})
