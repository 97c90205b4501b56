import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { TrackingWrite } from '../../state/tracking/rows.ts'
import { encodePoints } from '../points.ts'
import { Connection } from '../sqlite/connection.ts'
import { applyWrites } from '../sqlite/writes.ts'
import { wandbHistory } from './history.ts'
import { blockRows, RowBlocks } from './row-blocks.ts'

let db: Connection
const id = 'run'
const all = { keys: undefined, from: -Infinity, to: Infinity }
const apply = (write: TrackingWrite) => expect(applyWrites(db, [write], 0)).toEqual([null])

async function logBlock(steps: number[], attempt = 1, key = 'loss') {
  const blocks = new RowBlocks()
  for (const step of steps) blocks.add(step, attempt * 1000 + step, [key], `{"${key}":${attempt}}`)
  apply({
    type: 'media',
    id,
    entries: await blocks.take(),
    replaces: true,
    sender: { task: 'task', attempt },
  })
  apply({
    type: 'log',
    id,
    fields: [],
    series: [[key, encodePoints(steps.map((step) => [step, attempt, 0]))]],
  })
}

beforeEach(() => {
  db = new Connection(':memory:')
  apply({
    type: 'create',
    fields: [],
    run: {
      id,
      kind: 'run',
      project: 1,
      owner: 'ana',
      name: id,
      status: 'RUNNING',
      start_time: 0,
      source_run: null,
      job: null,
    },
  })
})
afterEach(() => db.close())

it('has the rows that arrive after an outage, up to the step at which the next attempt began', async () => {
  await logBlock([0])
  await logBlock([3, 4], 2)
  await logBlock([1, 2, 3])
  await logBlock([4, 5])
  expect(JSON.parse(wandbHistory(db, id, { ...all, samples: 500, format: 'json' }))).toEqual(
    [1, 1, 1, 2, 2].map((loss) => ({ loss })),
  )
})

it('frees the blocks of a purged run', async () => {
  await logBlock([0, 1])
  apply({ type: 'purge', id })
  expect(db.column('SELECT key FROM media')).toEqual([])
})

it('samples a long run from few blocks, and still finds every row of a rare metric', async () => {
  for (let step = 0; step <= 100; step++) await logBlock([step], 1, step % 40 === 7 ? 'score' : 'loss')
  const queries = vi.spyOn(db, 'column')
  expect(blockRows(db, 1, all, 5).steps).toEqual([0, 25, 50, 75, 100])
  expect(blockRows(db, 1, { ...all, keys: ['score'] }, 5).steps).toEqual([7, 47, 87])
  expect(queries.mock.calls.length).toBeLessThan(20)
})
