import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pino } from 'pino'
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import { render } from '../../contract/messages/cluster.ts'
import type { ClusterDouble } from '../api/testing/cluster-double.ts'
import { World } from '../api/testing/world.ts'
import { trackingOf } from '../state/tracking/rules.ts'
import { DiskDatabase } from './database.ts'
import { packPoints } from './points.ts'
import { TrackingStore } from './store.ts'
import { backlogInMemory } from './testing/memory.ts'
import { pointsOfRun, runId, writesOfRun } from './testing/runs.ts'

let world: World
beforeEach(async () => void (world = await World.create()))
afterEach(() => world.close())

const point = packPoints([[265, 265.5, 265]])
const flipSign = (file: Buffer) => file.fill(0xc0, file.indexOf(point) + 15, file.indexOf(point) + 16)
const zeroPage = (file: Buffer) => file.fill(0, file.indexOf(point) & ~4095, (file.indexOf(point) | 4095) + 1)
const history = (store: TrackingStore, run: number) => store.read('history', runId(run), 'loss', 1000)

/** Logs two runs on some of the nodes, and trims their batches. */
async function start(running: number) {
  const open = async (agent: ClusterDouble) => {
    const data = await mkdtemp(join(tmpdir(), 'tracking-'))
    const db = await DiskDatabase.open(data)
    const store = new TrackingStore(agent, db, backlogInMemory(), pino({ level: 'silent' }))
    onTestFinished(async () => {
      await store.replica.stop()
      await db.close()
      await rm(data, { recursive: true })
    })
    const damage = async (change: (file: Buffer) => Buffer) => {
      await store.replica.caughtUp()
      // This empties the write-ahead log and the caches.
      await db.replace(await db.export())
      const file = join(data, 'tracking/runs.db')
      await writeFile(file, change(await readFile(file)))
    }
    return { store, damage }
  }
  const first = await open(world.agents[0] as ClusterDouble)
  const all = [first, ...(await Promise.all(world.agents.slice(1, running).map(open)))]
  for (const write of [0, 1].flatMap(writesOfRun)) await first.store.write(write)
  for (const { store } of all) await store.replica.caughtUp()
  await world.cluster.propose(
    { type: 'tracking.trim', index: trackingOf(world.log.state).last },
    { kind: 'system' },
  )
  return first
}

it('reads and backs up tracked runs from another node when the local run database is corrupt', async () => {
  const { store, damage } = await start(2)
  await damage(flipSign)
  expect(await history(store, 0)).toEqual(pointsOfRun(0))
  await damage(flipSign)
  expect((await buffer((await store.export()) as Readable)).includes(point)).toBe(true)
  expect(store.warnings()).toEqual([])
})

it('still reads undamaged runs and stores new runs when the run database is partly corrupt', async () => {
  const { store, damage } = await start(1)
  await damage(flipSign)
  await expect(history(store, 0)).rejects.toMatchObject({ code: 'data_damaged' })
  for (const write of writesOfRun(2)) await store.write(write)
  for (const run of [1, 2]) expect(await history(store, run)).toEqual(pointsOfRun(run))
  await expect(store.export()).rejects.toMatchObject({ code: 'data_damaged' })
  expect(
    store
      .warnings()
      .map((text) => render(text))
      .join(),
  ).toContain('checksum mismatch')
})

it('on a single node, a corrupt tracked run returns an error while other runs stay readable', async () => {
  const { state } = world.log
  world.log.state = { ...state, nodes: state.nodes.filter(({ id }) => id === 'node-1') }
  const { store, damage } = await start(1)
  await damage(zeroPage)
  await expect(history(store, 0)).rejects.toThrow(`Run ${runId(0)} has lost some of its metrics`)
  for (const write of writesOfRun(2)) await store.write(write)
  for (const run of [1, 2]) expect(await history(store, run)).toEqual(pointsOfRun(run))
  expect((await buffer((await store.export()) as Readable)).includes('submarine.damaged')).toBe(true)
  expect(
    store
      .warnings()
      .map((text) => render(text))
      .join(),
  ).toMatch(/was damaged.*lost data: 1/)
  await store.write({ type: 'log', id: runId(0), fields: [['tag', 'submarine.damaged', null]], series: [] })
  expect(await history(store, 0)).toEqual([])
})
