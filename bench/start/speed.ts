import { setTimeout as pause } from 'node:timers/promises'
import { median } from '../load/meter.ts'
import { type Row, row } from '../report.ts'
import { type Agents, task } from './agents.ts'
import { manyBare, startBare } from './bare.ts'
import type { Both } from './both.ts'
import type { Site } from './site.ts'

export async function submitToRunning(both: Both): Promise<Row[]> {
  const { site } = both
  const ours: number[] = []
  const theirs: number[] = []
  const bare: number[] = []
  const rounds = both.quick ? 5 : 40
  for (let round = -1; round < rounds; round++) {
    const sample = [await runOurs(both, round), await runSwarm(both, round), await runBare(site, round)]
    // The first of each warms up what the others find warm.
    if (round < 0) continue
    for (const [at, list] of [ours, theirs, bare].entries()) list?.push(sample[at] ?? NaN)
  }
  const added = (times: readonly number[] = []) => median(times) - median(bare)
  const count = { n: rounds }
  return [
    row('submit to running', 'ms', ours, theirs, true),
    { ...row('submit to running, p99', 'ms', [p99(ours)], [p99(theirs)], true), ...count },
    { ...row('added over bare docker create+start', 'ms', [added(ours)], [added(theirs)], true), ...count },
    { ...row('bare docker create+start', 'ms', bare, []), ...count },
  ]
}

const p99 = (times: readonly number[] = []) =>
  [...times].sort((a, b) => a - b)[Math.max(0, Math.ceil(times.length * 0.99) - 1)] ?? NaN

async function runOurs({ agents, site }: Both, round: number): Promise<number> {
  const sent = Date.now()
  const client = agents.client(((round % 3) + 3) % 3)
  const { id } = await client.call('experiments.create', { body: task(`one-${round}`, 'sleep 1000') })
  const started = await site.starts.when('start', id)
  await client.call('experiments.stop', { params: { experiment: id } })
  await site.starts.when('die', id)
  return started - sent
}

async function runSwarm({ swarm, site }: Both, round: number): Promise<number> {
  const name = `one-${round}`
  const at = ((round % 3) + 3) % 3
  const sent = Date.now()
  await swarm.submit(at, name, 'sleep 1000')
  const started = await site.starts.when('start', name)
  await swarm.remove(at, name)
  await site.starts.when('die', name)
  return started - sent
}

async function runBare(site: Site, round: number): Promise<number> {
  const name = `bare-${round}`
  const sent = Date.now()
  const container = await startBare(site, ((round % 3) + 3) % 3, name, 'sleep 1000')
  const started = await site.starts.when('start', name)
  await container.remove({ force: true })
  return started - sent
}

export async function shortTasks(both: Both): Promise<Row[]> {
  const { agents, site, swarm, quick } = both
  const count = quick ? 30 : 200
  const bareFrom = Date.now()
  await manyBare(site, 'short-bare', count)
  const bare = rate(count, bareFrom, Date.now())
  const oursFrom = Date.now()
  const ids = await submitMany(agents, count)
  const ends = await Promise.all(ids.map((id) => site.starts.when('die', id, 600_000)))
  const ours = rate(count, oursFrom, Math.max(...ends))
  const swarmFrom = Date.now()
  await swarm.submit(0, 'short', 'true', { completions: count })
  const dead = await allDead(site, 'short.', count)
  const theirs = rate(count, swarmFrom, dead)
  await swarm.remove(0, 'short')
  const name = `${count} short tasks`
  return [
    { ...row(name, 'tasks/s', [ours], [theirs]), n: count },
    { ...row(`${name}, bare engines`, 'tasks/s', [bare], []), n: count },
    { ...row(`${name}, share of the bare engines'`, '×', [ours / bare], [theirs / bare]), n: count },
  ]
}

const rate = (count: number, from: number, to: number) => count / ((to - from) / 1000)

/** Each an experiment of its own, from sixteen clients at once. */
async function submitMany(agents: Agents, count: number): Promise<string[]> {
  const ids: string[] = []
  let next = 0
  const worker = async (at: number) => {
    while (next < count) {
      const name = `short-${next++}`
      ids.push((await agents.client(at % 3).call('experiments.create', { body: task(name, 'true') })).id)
    }
  }
  await Promise.all(Array.from({ length: 16 }, (_, at) => worker(at)))
  return ids
}

async function allDead({ starts }: Site, prefix: string, count: number): Promise<number> {
  const deadline = performance.now() + 600_000
  while (starts.seen('die', prefix).length < count) {
    if (performance.now() > deadline)
      throw new Error(`${starts.seen('die', prefix).length} of ${count} ended`)
    await pause(20)
  }
  return Math.max(...starts.seen('die', prefix))
}
