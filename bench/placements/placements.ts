import { setTimeout as pause } from 'node:timers/promises'
import type { Client, Event, RunState } from '../../contract/index.ts'
import { row, type Row } from '../report.ts'
import { type ClusterOptions, nodeCores, withCluster } from './cluster.ts'

export interface PlacementsOptions extends ClusterOptions {
  readonly experiments: number
}

export const usualPlacements: PlacementsOptions = {
  agents: 20,
  learnersTogether: 6,
  experiments: 2000,
  taskMs: 1000,
}

/**
 * Experiments of one task each are submitted over HTTP while the nodes take nothing, then they do. First there is room
 * for all at once; then for so few that each waits until others have ended.
 */
export const placements = (options: PlacementsOptions): Promise<Row[]> =>
  withCluster(options, async ({ client, memory }) => {
    const fewest = Math.ceil(options.experiments / options.agents)
    const atOnce = await placedIn(client, options.experiments, nodeCores / fewest)
    const inTurn = await placedIn(client, options.experiments, nodeCores / 20)
    const woken = await wakeUps(client, options.experiments >= 1000 ? 20 : 5)
    const all = (await memory()).reduce((sum, one) => sum + one, 0)
    return [
      row('placements committed', 'per second', [atOnce], []),
      row('tasks placed, run and ended, 20 at once on a node', 'per second', [inTurn], []),
      row('a task ends: next one placed', 'ms', woken, [], true),
      row('memory of each of the agents', 'MiB', [all / options.agents], [], true),
    ]
  })

/** So many experiments wait when the nodes begin to take them: how many were placed each second, from first to last. */
async function placedIn(client: Client, count: number, cores: number): Promise<number> {
  const nodes = (await client.call('nodes.list', {})).items.map(({ id }) => id)
  for (const node of nodes) await client.call('nodes.cordon', { params: { node }, body: {} })
  await submit(client, count, cores)
  const began = Date.now()
  // Together: one after the other, each waits behind the work of those before, and the planner for this client.
  await Promise.all(nodes.map((node) => client.call('nodes.uncordon', { params: { node } })))
  const times = await placedAll(client, count, began)
  const first = times[0] ?? 0
  const last = times.at(-1) ?? first
  return ((times.length - 1) * 1000) / Math.max(1, last - first)
}

/** Of tasks that take the whole of the only open node, one after the other: how long after each end the next was placed, ms. */
async function wakeUps(client: Client, count: number): Promise<number[]> {
  const [, ...others] = (await client.call('nodes.list', {})).items.map(({ id }) => id)
  for (const node of others) await client.call('nodes.cordon', { params: { node }, body: {} })
  const began = Date.now()
  await submit(client, count, nodeCores)
  const placed = await placedAll(client, count, began)
  const { items } = await client.call('experiments.list', { query: { page_size: count } })
  const ended = items.map(({ finished_at }) => Date.parse(finished_at ?? '')).toSorted((a, b) => a - b)
  for (const node of others) await client.call('nodes.uncordon', { params: { node } })
  return placed.slice(1).map((at, before) => at - (ended[before] ?? NaN))
}

async function submit(client: Client, count: number, cores: number): Promise<void> {
  let next = 0
  const one = async (): Promise<void> => {
    while (next < count) {
      const name = `placed-${next++}`
      const body = { name, command: 'true', resources: `cpu=${cores}, memory=4Mi` }
      await client.call('experiments.create', { body, headers: { 'idempotency-key': `${cores}-${name}` } })
    }
  }
  await Promise.all(Array.from({ length: 16 }, one))
}

/** When each was placed since then, ms, as the events tell, in order. */
async function placedAll(client: Client, count: number, began: number): Promise<number[]> {
  const deadline = Date.now() + 300_000
  for (;;) {
    await pause(1000)
    const first = async (state: RunState) =>
      (await client.call('experiments.list', { query: { page_size: 1, state } })).items
    const open = await Promise.all((['Accepted', 'Queued', 'Starting', 'Running'] as const).map(first))
    if (!open.flat().length) break
    if (Date.now() > deadline) throw new Error('not everything was placed and ended within five minutes')
  }
  const times: number[] = []
  for await (const event of allEvents(client))
    if (event.code === 'task.placed' && Date.parse(event.at) >= began) times.push(Date.parse(event.at))
  if (times.length < count)
    throw new Error(`${times.length} of ${count} placements were found among the events`)
  return times.toSorted((a, b) => a - b)
}

async function* allEvents(client: Client): AsyncGenerator<Event> {
  let cursor: string | undefined
  do {
    const page = await client.call('events.list', {
      query: { page_size: 1000, ...(cursor ? { page_token: cursor } : {}) },
    })
    yield* page.items
    cursor = page.next_page_token ?? undefined
  } while (cursor)
}
