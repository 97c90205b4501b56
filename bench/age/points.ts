// Measures what logging metrics costs.
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { setTimeout as delay } from 'node:timers/promises'
import pMap from 'p-map'
import type { Agent } from '../../test/cluster/lab.ts'
import { range } from './jobs.ts'
import { procTotal, type Site, timed, until } from './site.ts'

/** A point in base64, and its share of the entry. */
const logBytesPerPoint = 33
/** A snapshot is due when the log has at least twice its size. */
const snapshotBytesPerLogByte = 0.5

/** Logs to a new run from four clients, in batches of 1,000 points. Returns the run's ID. */
export async function logPoints({ member }: Site, points: number): Promise<string> {
  const { id } = await member.call('runs.create', { body: {} })
  const log = async (key: string) => {
    for (let first = 0; first < points / 4; first += 1000) {
      const metrics = range(1000).map((at) => ({
        key,
        value: Math.sin(first + at),
        step: first + at,
        time: Date.now(),
      }))
      await member.call('runs.log', { params: { run: id }, body: { metrics } })
    }
  }
  await pMap(['a', 'b', 'c', 'd'], log)
  return id
}

/** Reads the node's own database, because its API can answer through another node. */
export function storedPoints({ data }: Agent, run: string): number {
  using db = new DatabaseSync(join(data, 'tracking', 'runs.db'), { readOnly: true })
  const query = 'SELECT sum(count) AS points FROM series WHERE run = (SELECT n FROM runs WHERE id = ?)'
  return Number(db.prepare(query).get(run)?.['points'])
}

async function logToAll(site: Site, points: number): Promise<void> {
  const run = await logPoints(site, points)
  await until('all nodes have the points', () =>
    site.lab.agents.every((one) => storedPoints(one, run) === points),
  )
}

/** Returns points per second. One long sample includes the pauses that a median would hide. */
export async function ingest(site: Site): Promise<number[]> {
  await logToAll(site, 40_000)
  return [1e6 / ((await timed(() => logToAll(site, 1e6))) / 1000)]
}

/** Returns the bytes that a node writes to its disk. A node that takes no snapshot is charged a share of its next one. */
export async function bytesPerPoint(site: Site): Promise<number[]> {
  const { agents } = site.lab
  const read = async () => {
    // Trimming and checkpoints follow within seconds.
    await delay(4000)
    const snapshots = await pMap(agents, async (one) => (await one.log()).split('snapshot taken').length)
    return { snapshots, bytes: await procTotal(agents, 'io', /^write_bytes: (\d+)/m) }
  }
  const before = await read()
  await logToAll(site, 1e6)
  const after = await read()
  const without = after.snapshots.filter((count, at) => count === before.snapshots[at]).length
  const deferred = without * logBytesPerPoint * snapshotBytesPerLogByte
  return [((after.bytes - before.bytes) / 1e6 + deferred) / agents.length]
}

/** Returns the ms from the start of a node that has missed a million points (23 MiB) until it has stored them. */
export async function catchUp(site: Site): Promise<number[]> {
  await site.spare.kill()
  const run = await logPoints(site, 1e6)
  await delay(4000)
  site.spare.spawn()
  return [await timed(() => until('the node has the points', () => storedPoints(site.spare, run) === 1e6))]
}
