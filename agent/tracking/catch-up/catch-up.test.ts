import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { pino } from 'pino'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { ProblemError } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import type { ClusterDouble } from '../../api/testing/cluster-double.ts'
import { World } from '../../api/testing/world.ts'
import type { PeerRequest, PeerResponse } from '../../cluster-interface/cluster.ts'
import { system } from '../../state/commands.ts'
import { trackingOf } from '../../state/tracking/rules.ts'
import { blockBytes } from '../../store/blobs/block-hash.ts'
import { DiskDatabase } from '../database.ts'
import { TrackingStore } from '../store.ts'
import { backlogInMemory } from '../testing/memory.ts'
import { pointsOfRun, runId, writesOfRun } from '../testing/runs.ts'

type Interceptor = (request: PeerRequest, send: () => Promise<PeerResponse>) => Promise<PeerResponse>
type Node = Awaited<ReturnType<typeof start>>

let world: World
let root: string
let runs: number
let first: Node
/** The requests of the second node. */
let requests: PeerRequest[]
let intercept: Interceptor
const stops = new Set<() => Promise<void>>()

async function start(number: number) {
  const agent = world.agents[number] as ClusterDouble
  const db = await DiskDatabase.open(join(root, String(number)))
  // This saves a thread for each start.
  db.bytesAtStart = Infinity
  const store = new TrackingStore(agent, db, backlogInMemory(), pino({ level: 'silent' }))
  agent.peers.unreachable = false
  const stop = async () => {
    stops.delete(stop)
    agent.peers.unreachable = true
    await store.stop()
    await db.close()
  }
  stops.add(stop)
  return { db, store, stop }
}

beforeEach(async () => {
  world = await World.create(2)
  root = await mkdtemp(join(tmpdir(), 'catch-up-'))
  runs = 0
  requests = []
  intercept = (_, send) => send()
  const { peers } = world.agents[1] as ClusterDouble
  const send = peers.request.bind(peers)
  peers.request = (node, request) => {
    requests.push(request)
    return intercept(request, () => send(node, request))
  }
  first = await start(0)
  // On a busy machine, starting the database's thread can take longer than a write waits.
  await first.db.call('applied')
})
afterEach(async () => {
  vi.restoreAllMocks()
  await Promise.all([...stops].map((stop) => stop()))
  await world.close()
  await rm(root, { recursive: true })
})

const trim = () =>
  world.log.propose({ type: 'tracking.trim', index: trackingOf(world.log.state).last }, system)
const copies = () => requests.filter(({ method, path }) => method === 'GET' && path === '/tracking-copy')
const filesIn = ({ db }: Node, directory: string) => readdir(join(db.directory, directory))
const warningsOf = ({ store }: Node) =>
  store
    .warnings()
    .map((one) => render(one))
    .join()

async function logRuns(count: number, { store } = first): Promise<void> {
  const writes = Array.from({ length: count }, () => writesOfRun(runs++)).flat()
  await Promise.all(writes.map((write) => store.write(write)))
  await first.store.replica.caughtUp(60_000)
  trim()
}

/** The second node gets one run, and misses three segments. */
async function missRuns(): Promise<void> {
  const second = await start(1)
  await second.db.call('applied')
  await logRuns(1, second)
  await second.store.replica.caughtUp(60_000)
  await second.stop()
  for (let round = 0; round < 3; round++) await logRuns(1)
  await first.db.segments.after(trackingOf(world.log.state).last - 1)
}

async function expectAllRuns({ db, store }: Node): Promise<void> {
  await store.replica.caughtUp(60_000)
  for (let run = 0; run < runs; run++)
    expect((await db.call('run', runId(run)))?.metrics).toMatchObject([
      ['loss', { count: 400, last: 1000 * run + 399.5 }],
    ])
}

/** Starts the second node, and holds its copy after one block. */
async function startCopying() {
  await logRuns(40)
  const body = new PassThrough()
  intercept = async (request, send) => {
    const response = await send()
    if (request !== copies()[0]) return response
    body.write((await buffer(response.body)).subarray(0, blockBytes))
    return { ...response, body }
  }
  const second = await start(1)
  await expect.poll(() => warningsOf(second), { timeout: 60_000 }).toMatch(/Copying .* \(256 KiB of /)
  return { second, body }
}

it('fetches only the missed batches, also after a restart of their sender and a failed request', async () => {
  await missRuns()
  await first.stop()
  first = await start(0)
  requests = []
  intercept = (_, send) =>
    requests.length === 1 ? Promise.reject(new ProblemError('node_unreachable')) : send()
  const second = await start(1)
  await expectAllRuns(second)
  expect(copies()).toEqual([])
  await expect.poll(() => warningsOf(second)).toBe('')
})

it('fetches nothing when Raft delivers and trims batches faster than the database applies them', async () => {
  const second = await start(1)
  while (runs < 20) {
    world.log.propose({ type: 'tracking.append', writes: writesOfRun(runs++), bytes: 15_000 }, system)
    trim()
  }
  await expectAllRuns(second)
  expect(requests).toEqual([])
})

it('copies the database if a segment is corrupt', async () => {
  await missRuns()
  for (const name of await filesIn(first, 'segments')) {
    const file = join(first.db.directory, 'segments', name)
    await writeFile(file, (await readFile(file)).fill(7, 500, 504))
  }
  await expectAllRuns(await start(1))
  expect(copies()).toHaveLength(1)
})

it('deletes the oldest segments beyond their limit', async () => {
  const { segments } = first.db
  await logRuns(1)
  segments.maxBytes = 1.5 * ((await segments.after(0))?.length ?? 0)
  const { last } = trackingOf(world.log.state)
  await logRuns(1)
  expect(await segments.after(last)).toBeDefined()
  expect(await segments.after(0)).toBeUndefined()
})

it('deletes segments when all nodes have them, or after a week', async () => {
  await missRuns()
  await first.store.replica.catchUp.sweep()
  expect(await filesIn(first, 'segments')).toHaveLength(4)
  const second = await start(1)
  await expectAllRuns(second)
  await first.store.replica.catchUp.sweep()
  expect(await filesIn(first, 'segments')).toEqual([])
  await second.stop()
  await logRuns(1)
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 8 * 24 * 3600_000)
  await first.store.replica.catchUp.sweep()
  expect(await filesIn(first, 'segments')).toEqual([])
})

it('reads and writes through another node during a copy, and resumes after a broken connection', async () => {
  const { second, body } = await startCopying()
  const { store } = second
  await logRuns(2, second)
  for (const write of writesOfRun(runs++)) await store.spool.write('ana', write)
  expect(await store.read('history', runId(runs - 1), 'loss', 1000)).toEqual(pointsOfRun(runs - 1))
  await expect(store.write({ type: 'edit', id: 'x', change: {} })).rejects.toThrow('Run x not found')
  await expect(store.read('skipTo', 1e9)).rejects.toThrow('not a query')
  expect(await second.db.call('applied')).toBe(0)
  body.destroy(new Error('reset'))
  await expectAllRuns(second)
  expect(copies().map(({ headers }) => Number(headers?.['x-start']))).toEqual([0, blockBytes])
})

it('resumes a copy after both nodes restart, adds the runs logged meanwhile, and cleans up', async () => {
  await (await startCopying()).second.stop()
  await logRuns(2)
  await first.stop()
  first = await start(0)
  const second = await start(1)
  await expectAllRuns(second)
  expect(copies().map(({ headers }) => Number(headers?.['x-start']))).toEqual([0, blockBytes])
  await second.db.verify()
  await first.store.replica.catchUp.sweep()
  expect(await filesIn(first, '.')).not.toContain('outgoing')
  expect(await filesIn(second, '.')).not.toContain('incoming')
})

it('asks for no more copies while its disk has no space for one', async () => {
  await logRuns(1)
  const checkSpace = vi.spyOn(DiskDatabase.prototype, 'checkSpace')
  checkSpace.mockImplementation(function (this: DiskDatabase, bytes) {
    if (this !== first.db && bytes) throw new ProblemError('disk_low', 'Not enough disk space.')
  })
  const second = await start(1)
  await expect.poll(() => warningsOf(second), { timeout: 60_000 }).toContain('Not enough disk space')
  requests = []
  await expect(second.store.replica.catchUp.next(0)).rejects.toMatchObject({ code: 'disk_low' })
  expect(requests.map(({ path }) => path)).not.toContain('/tracking-copy')
  checkSpace.mockRestore()
  await expectAllRuns(second)
})

it('loses nothing if the only complete database is destroyed, but another can catch up', async () => {
  await missRuns()
  await first.stop()
  await writeFile(join(first.db.directory, 'runs.db'), Buffer.alloc(8192, 7))
  const repaired = Promise.withResolvers<void>()
  intercept = (_, send) => repaired.promise.then(send)
  const second = await start(1)
  first = await start(0)
  await expect(first.store.replica.catchUp.repair().finally(repaired.resolve)).rejects.toThrow(
    'still catching up',
  )
  await expectAllRuns(second)
  await expect.poll(() => first.db.isCorrupt, { timeout: 60_000 }).toBe(false)
  await expectAllRuns(first)
})
