import { setTimeout as pause } from 'node:timers/promises'
import { ProblemError } from '../../contract/index.ts'
import { type Row, row } from '../report.ts'
import { type Agents, task } from './agents.ts'
import type { Both } from './both.ts'

export async function leaderKilled(both: Both): Promise<Row[]> {
  const { agents, swarm, quick } = both
  const ours: number[] = []
  const theirs: number[] = []
  for (let round = 0; round < (quick ? 1 : 3); round++) {
    const leader = await agents.leader()
    await agents.crash(leader)
    ours.push(await acceptedAfter(async () => submitAfter(agents, (leader + 1) % 3, `after-${round}`)))
    await agents.revive(leader)
    const manager = await swarm.leader()
    const engine = both.site.places[manager]?.engine
    await engine?.crash()
    const at = (manager + 1) % 3
    theirs.push(
      await acceptedAfter(() => swarm.submit(at, `after-${round}`, 'sleep 1000', { timeoutMs: 2_000 })),
    )
    await engine?.revive()
    await both.site.starts.follow(manager)
    await swarm.ready()
    await swarm.remove(at, `after-${round}`)
    await agents.ready()
  }
  return [row('leader killed: next submit accepted', 'ms', ours, theirs, true)]
}

async function submitAfter(agents: Agents, at: number, name: string): Promise<void> {
  const client = agents.client(at, 5_000)
  await client.call('experiments.create', { body: task(name, 'true') })
}

/** The next that asks is asked again at once, until it accepts. */
async function acceptedAfter(submit: () => Promise<void>): Promise<number> {
  const from = performance.now()
  for (;;) {
    try {
      await submit()
      return performance.now() - from
    } catch (error) {
      if (performance.now() - from > 120_000) throw error
      if (error instanceof ProblemError && error.code === 'invalid_spec') throw error
      await pause(20)
    }
  }
}

/** The host that runs a task loses its cable and its daemons; the leader's host first, then another. */
export async function nodeKilled(both: Both): Promise<Row[]> {
  const rows: Row[] = []
  for (const which of ['leader', 'follower'] as const) {
    const ours: number[] = []
    const theirs: number[] = []
    for (let round = 0; round < (both.quick ? 1 : 3); round++) {
      ours.push(await oursElsewhere(both, which, round))
      console.error(`  ours (${which}): ${ours.at(-1)} ms`)
      theirs.push(await swarmElsewhere(both, which, round))
    }
    rows.push(row(`node killed: task running elsewhere (${which}'s node)`, 'ms', ours, theirs, true))
  }
  return rows
}

async function oursElsewhere(both: Both, which: 'leader' | 'follower', round: number): Promise<number> {
  const { agents, site } = both
  const leader = await agents.leader()
  const at = which === 'leader' ? leader : (leader + 1) % 3
  const client = agents.client(at)
  const { id } = await client.call('experiments.create', {
    body: task(`lost-${which}-${round}`, 'sleep 1000', {
      loss_policy: 'replace-now',
      affinities: [`node = host-${at + 1}`],
    }),
  })
  await site.starts.when('start', id)
  const was = site.starts.placeOf(id) ?? at
  if (was !== at) throw new Error(`the task runs at host ${was + 1}, not at ${at + 1}`)
  const killed = await killPlace(both, was, true)
  const started = await movedFrom(both, id, was, killed)
  await revivePlace(both, was, true)
  const other = agents.client((was + 1) % 3)
  await other.call('experiments.stop', { params: { experiment: id } })
  return started - killed
}

async function swarmElsewhere(both: Both, which: 'leader' | 'follower', round: number): Promise<number> {
  const { swarm } = both
  const leader = await swarm.leader()
  const { name, was } = await swarmTaskAt(
    both,
    `lost-${which}-${round}`,
    (at) => (at === leader) === (which === 'leader'),
  )
  const killed = await killPlace(both, was, false)
  const started = await movedFrom(both, name, was, killed)
  await revivePlace(both, was, false)
  await swarm.remove((was + 1) % 3, name)
  return started - killed
}

/** A constraint would keep the task from moving, so services are tried until one lands at the right place. */
async function swarmTaskAt({ swarm, site }: Both, prefix: string, isRight: (at: number) => boolean) {
  const wrong: string[] = []
  for (let attempt = 0; attempt < 30; attempt++) {
    const name = `${prefix}-try${attempt}`
    await swarm.submit(0, name, 'sleep 1000')
    await site.starts.when('start', name)
    const was = site.starts.placeOf(name) ?? 0
    if (isRight(was)) {
      for (const other of wrong) await swarm.remove(0, other)
      return { name, was }
    }
    wrong.push(name)
    // What holds room elsewhere makes the next one land here; no more than there is room for.
    if (wrong.length === 4) for (const other of wrong.splice(0)) await swarm.remove(0, other)
  }
  throw new Error('the Swarm placed no task where it was wanted')
}

async function killPlace({ agents, site }: Both, at: number, withAgent: boolean): Promise<number> {
  const { host, engine } = site.places[at] ?? {}
  const killed = Date.now()
  await host?.unplug()
  if (withAgent) await agents.crash(at)
  await engine?.crash()
  return killed
}

async function revivePlace({ agents, site, swarm }: Both, at: number, withAgent: boolean): Promise<void> {
  const { host, engine } = site.places[at] ?? {}
  await host?.plug()
  await engine?.revive()
  await site.starts.follow(at)
  if (withAgent) await agents.revive(at)
  await swarm.ready()
  await agents.ready()
}

/** When the engine of another place has started it. */
async function movedFrom({ site }: Both, key: string, was: number, killed: number): Promise<number> {
  const deadline = performance.now() + 180_000
  for (;;) {
    const place = site.starts.placeOf(key)
    const at = await site.starts.when('start', key)
    if (place !== undefined && place !== was && at > killed) return at
    if (performance.now() > deadline) throw new Error(`${key} did not start elsewhere within 180 s`)
    await pause(20)
  }
}
