import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pino } from 'pino'
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import type { ClusterDouble } from '../api/testing/cluster-double.ts'
import { World } from '../api/testing/world.ts'
import { maxBacklog, trackingOf } from '../state/tracking/rules.ts'
import { DiskDatabase } from './database.ts'
import { parseFilter } from './filter.ts'
import { trimBatches } from './maintenance.ts'
import { TrackingStore } from './store.ts'
import { backlogInMemory } from './testing/memory.ts'

let world: World
beforeEach(async () => void (world = await World.create()))
afterEach(() => world.close())

async function open(agent: number): Promise<TrackingStore> {
  const data = await mkdtemp(join(tmpdir(), 'tracking-'))
  const db = await DiskDatabase.open(data)
  const store = new TrackingStore(
    world.agents[agent] as ClusterDouble,
    db,
    backlogInMemory(),
    pino({ level: 'silent' }),
  )
  onTestFinished(async () => {
    await store.replica.stop()
    await db.close()
    await rm(data, { recursive: true })
  })
  return store
}

const run = {
  kind: 'run',
  project: 1,
  owner: 'ana',
  name: 'a',
  status: 'RUNNING',
  start_time: 0,
  job: null,
  source_run: null,
} as const
const create = (id: string) => ({ type: 'create', run: { ...run, id }, fields: [] }) as const
const append = (id: string, bytes: number) =>
  world.cluster.propose({ type: 'tracking.append', writes: [create(id)], bytes }, { kind: 'system' })

it('removes updates to tracked runs from the Raft state once most nodes have stored them', async () => {
  const first = await open(0)
  await append('a', maxBacklog + 1)
  await first.replica.caughtUp()
  await trimBatches(world.cluster, first)
  await expect(first.write(create('b'))).rejects.toMatchObject({ code: 'busy' })
  await (await open(1)).replica.caughtUp()
  await trimBatches(world.cluster, first)
  expect(world.log.state.trackingBatches.size).toBe(0)
  await first.write(create('b'))
  expect(await (await open(2)).read('counts')).toMatchObject([{ runs: 2 }])
})

it('retains recent updates to tracked runs so that a restarting node can catch up', async () => {
  const stores = [await open(0), await open(1)] as const
  await append('a', 1 << 19)
  for (const store of stores) await store.replica.caughtUp()
  await trimBatches(world.cluster, stores[0])
  expect(trackingOf(world.log.state).trimmed).toBe(0)
})

it('batches concurrent updates to tracked runs, and rejects only the invalid one', async () => {
  const store = await open(0)
  const writes = [create('a'), create('b'), { type: 'edit', id: 'x', change: {} } as const, create('c')]
  const results = await Promise.allSettled(writes.map((write) => store.write(write)))
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled'])
  expect(world.log.state.trackingBatches.size).toBe(2)
})

it('answers a quick search of tracked runs while a slow search is still running', async () => {
  const store = await open(0)
  const fields = [['tag', 'note', `${'a'.repeat(7999)}b`]] as const
  await Promise.all(Array.from({ length: 8 }, (_, at) => store.write({ ...create(`run-${at}`), fields })))
  const project = (await store.read('header', 'run-0'))?.project ?? 0
  const search = (filter: string) =>
    store.read('search', {
      kind: 'run',
      projects: [project],
      view: 'all',
      filter: parseFilter(filter),
      order: [],
      offset: 0,
      limit: 1,
    })
  // Starts the threads.
  await Promise.all([search(''), search('')])
  const slow = search(
    Array(8)
      .fill(`tags.note LIKE '%${'a'.repeat(490)}b'`)
      .join(' AND '),
  )
  expect(await Promise.race([slow.then(() => 'slow'), search('').then(() => 'quick')])).toBe('quick')
  expect(await slow).toMatchObject({ total: 8 })
})
