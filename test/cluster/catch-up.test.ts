import { hash } from 'node:crypto'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import pLimit from 'p-limit'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createClient } from '../../contract/index.ts'
import { type Agent, eventually, Lab } from './lab.ts'
import { SlowLink } from './slow-link.ts'

const missedPoints = 400_000
/** A point is three doubles, so this is 9.2 MiB. */
const missedBytes = 24 * missedPoints
/** The newest batches travel in a Raft snapshot, which is sent again if the kill comes before it is installed. */
const snapshotBytes = 8 << 20
const links = new Map<Agent, SlowLink>()
let lab: Lab

beforeAll(async () => {
  lab = await Lab.start({
    async link(agent) {
      const link = await SlowLink.open(agent.tls)
      links.set(agent, link)
      return link.port
    },
  })
})
afterAll(async () => {
  await lab.stop()
  for (const link of links.values()) link.close()
})

/** Logs a run whose values cannot be compressed, and returns its ID. */
async function logRun(points: number): Promise<string> {
  const { id: run } = await lab.client().call('runs.create', { body: { project: 'vision' } })
  await pLimit(8).map(Array(points / 1000).keys(), (batch) => {
    const metrics = Array.from({ length: 1000 }, (_, at) => {
      const step = 1000 * batch + at
      return { key: 'loss', step, time: step, value: Math.sin(step) }
    })
    return lab.client().call('runs.log', { params: { run }, body: { metrics } })
  })
  return run
}

/** An upper bound: all that went to an agent's port, and all that the other ports have answered to any agent. */
const receivedBy = (agent: Agent) =>
  links.entries().reduce((sum, [host, link]) => sum + (host === agent ? link.received : link.sent), 0)

const databaseBytes = ({ data }: Agent) => statSync(join(data, 'tracking/runs.db')).size

async function answersOf(agent: Agent, run: string) {
  const headers = { authorization: `Bearer ${lab.token}`, 'submarine-allow-stale': '1' }
  const client = createClient((path, init) =>
    fetch(agent.url + path, {
      ...init,
      headers: { ...(init.headers as Record<string, string>), ...headers },
    }),
  )
  const { items } = await client.call('runs.search', { body: {} })
  const csv = await (await client.raw('runs.export', { params: { run } })).text()
  return { items, lines: csv.split('\n').length, digest: hash('sha256', csv) }
}

it('sends a returning node only the metrics that it missed, although it is killed meanwhile', async () => {
  const older = await logRun(missedPoints)
  const leader = await lab.leader()
  const [other, away] = lab.agents.filter((agent) => agent !== leader) as [Agent, Agent]
  await lab.client(away).call('runs.get', { params: { run: older } })
  await away.kill('SIGTERM')
  const run = await logRun(missedPoints)
  const expected = await answersOf(leader, run)
  expect(expected.lines).toBe(missedPoints + 2)

  const receivedBefore = receivedBy(away)
  const loggedBefore = (await away.log()).length
  const storedBefore = databaseBytes(away)
  const hasStored = (bytes: number) => databaseBytes(away) > storedBefore + bytes
  // Otherwise the kill could lose up to 8 MiB of entries that have arrived, but are not on disk yet.
  for (const link of links.values()) link.rate = 4 << 20
  away.spawn()
  await eventually('the node has stored some of the points', () => hasStored(1 << 20))
  await away.kill()
  await away.start()
  await eventually('the node has the points in its own database', () => {
    using db = new DatabaseSync(join(away.data, 'tracking/runs.db'), { readOnly: true, timeout: 5000 })
    return db.prepare('SELECT sum(count) AS points FROM series').get()?.['points'] === 2 * missedPoints
  })
  expect(receivedBy(away) - receivedBefore).toBeLessThan(2 * missedBytes + snapshotBytes)
  expect((await away.log()).slice(loggedBefore)).not.toContain('copying the run database')

  await Promise.all([leader.kill(), other.kill()])
  expect(await answersOf(away, run)).toEqual(expected)
})
