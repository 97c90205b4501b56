import { setTimeout as delay } from 'node:timers/promises'
import { Rng } from '../../raft/testing/rng.ts'
import { checkLinearizable } from '../history/check.ts'
import { type Activity, neverSucceeded, runRounds, userOf, violationsOf } from './activity.ts'
import { checkCopies, checkEdits } from './after.ts'
import { endpoints } from './endpoints.ts'
import { faults, faultsFor } from './faults.ts'
import type { Fault } from './fault.ts'
import type { Fleet } from './fleet.ts'
import { Tally } from './outcome.ts'
import { outputs } from './outputs.ts'
import { pipelines } from './pipelines.ts'
import { Registers } from './registers.ts'
import { Runners } from './runners.ts'
import { sessions } from './sessions.ts'
import { Submissions } from './submissions.ts'
import { tracking } from './tracking.ts'

export interface ChaosOptions {
  readonly agents: number
  readonly seed: number
  /** How long to inject faults. By default, each kind is injected once. */
  readonly seconds?: number
  readonly clients?: number
  readonly say: (line: string) => void
}

export interface ChaosReport {
  readonly verdict: 'ok' | 'violation' | 'unknown'
  readonly faults: ReadonlyMap<string, number>
  readonly tally: Tally
  readonly activities: readonly Activity[]
  readonly elections: number
  readonly starts: number
  readonly operations: number
  readonly acknowledged: { readonly edits: number; readonly submissions: number; readonly steps: number }
  readonly seconds: number
  /** Descriptions of the violations. */
  readonly wrong: readonly string[]
  readonly history: readonly unknown[]
}

/** The clients that run during the faults, and their observations. */
interface Load {
  readonly tally: Tally
  readonly registers: Registers
  readonly submissions: Submissions
  readonly runners: Runners
  readonly activities: readonly Activity[]
}

interface Span {
  readonly least: number
  readonly most: number
}
/** The duration of a fault and of the pause after it, in ms, for long and short runs. */
const long = { hold: { least: 2000, most: 9000 }, rest: { least: 500, most: 4000 } }
const short = { hold: { least: 1500, most: 4000 }, rest: { least: 500, most: 1500 } }

/** Injects faults into a real cluster under load, heals it, and checks that the clients saw consistent results. */
export async function runChaos(fleet: Fleet, options: ChaosOptions): Promise<ChaosReport> {
  options.say('starting JupyterLab')
  const tally = new Tally()
  const load: Load = {
    tally,
    activities: [endpoints(fleet), await sessions(fleet), pipelines(fleet), tracking(fleet), outputs(fleet)],
    registers: await Registers.make(fleet, 6, tally),
    submissions: new Submissions(tally),
    runners: await Runners.start(fleet),
  }
  const began = performance.now()
  const firstTerm = await newestTerm(fleet)
  const done = new AbortController()
  const clients = startLoad(fleet, load, options, done.signal)
  const counts = await injectFaults(fleet, load, options).finally(() => done.abort())
  await clients
  options.say('no more faults; waiting for every agent')
  const seconds = (performance.now() - began) / 1000
  const wrong = await checkAfterRecovery(fleet, load).catch((error: unknown) => [String(error)])
  const elections = (await newestTerm(fleet)) - firstTerm
  const history = load.registers.history.operations()
  const checked = checkLinearizable(history, load.registers.model())
  if (checked.report) wrong.push(checked.report)
  return {
    verdict: wrong.length > (checked.verdict === 'unknown' ? 1 : 0) ? 'violation' : checked.verdict,
    faults: counts,
    tally,
    activities: load.activities,
    elections,
    starts: fleet.agents.reduce((sum, { starts }) => sum + starts, 0),
    operations: history.length,
    acknowledged: {
      edits: [...load.registers.edits.values()].reduce((sum, { acknowledged }) => sum + acknowledged, 0),
      submissions: load.submissions.acknowledged,
      steps: load.runners.acknowledged,
    },
    seconds,
    wrong,
    history,
  }
}

function startLoad(
  fleet: Fleet,
  { registers, submissions, activities, tally }: Load,
  { seed, clients = 8 }: ChaosOptions,
  signal: AbortSignal,
): Promise<unknown> {
  const writers = Array.from({ length: clients }, (_, at) =>
    registers.run(fleet, `c${at + 1}`, new Rng(seed, 100 + at), signal),
  )
  const users = activities.map((activity, at) =>
    runRounds(activity, userOf(fleet, tally, new Rng(seed, 50 + at), signal)),
  )
  return Promise.all([...writers, ...users, submissions.run(fleet, new Rng(seed, 99), signal)])
}

/** Injects faults in a seeded order, sometimes two at once. No kind repeats until all kinds have run. */
async function injectFaults(
  fleet: Fleet,
  { activities, tally }: Load,
  { seed, seconds, say }: ChaosOptions,
): Promise<Map<string, number>> {
  const rng = new Rng(seed, 1)
  const began = performance.now()
  const clock = () => `${((performance.now() - began) / 1000).toFixed(1).padStart(6)} s`
  const counts = new Map<string, number>()
  const begin = async (kind: string): Promise<Fault> => {
    const fault = await (faults[kind] as (typeof faults)[string])(fleet, rng)
    counts.set(kind, (counts.get(kind) ?? 0) + 1)
    say(`${clock()}  ${kind}: ${fault.what}`)
    return fault
  }
  const { hold, rest } = seconds === undefined ? short : long
  const between = ({ least, most }: Span) => delay(least + rng.int(most - least))
  const isOver = () => seconds !== undefined && performance.now() - began > seconds * 1000
  // A short run continues until every kind of request has succeeded, for five minutes at most.
  const isIncomplete = () =>
    performance.now() - began < 300_000 && neverSucceeded(activities, tally).length > 0
  let bag: string[] = []
  do {
    if (!bag.length) bag = faultsFor(fleet.agents.length)
    const take = () => bag.splice(rng.int(bag.length), 1)[0] as string
    const active = [await begin(take())]
    if (bag.length && rng.chance(0.25)) {
      await between(rest)
      // A second fault may target the leader, so skip it if there is none.
      if (await fleet.leader(5).catch(() => undefined)) active.push(await begin(take()))
    }
    await between(hold)
    for (const fault of active) await fault.undo()
    // Almost every fault takes the leader from one or two agents, so the clients get their turn between faults.
    if (fleet.agents.length < 3) await fleet.leader()
    await between(rest)
  } while ((seconds === undefined ? bag.length : !isOver()) || isIncomplete())
  return counts
}

/**
 * Checks that all agents recover with the same state, that nothing acknowledged is lost, and that nothing ran twice.
 */
async function checkAfterRecovery(
  fleet: Fleet,
  { registers, submissions, runners, activities, tally }: Load,
): Promise<string[]> {
  await fleet.ready()
  const wrong = fleet.agents.flatMap(({ surprises }) => surprises)
  for (const agent of fleet.agents)
    for (const key of registers.keys)
      if (!(await registers.read(fleet.client(agent), `last-${agent.name}`, key)))
        wrong.push(`${agent.name} does not answer the last read of ${key}`)
  const client = fleet.client(await fleet.leader())
  wrong.push(...neverSucceeded(activities, tally).map((kind) => `no ${kind} succeeded during the faults`))
  wrong.push(...(await Promise.all(activities.map((activity) => violationsOf(activity, 180)))).flat())
  wrong.push(...(await submissions.faults(client)))
  wrong.push(...(await runners.faults(fleet)), ...(await runners.lostData(fleet)))
  wrong.push(...(await checkEdits(client, registers)))
  wrong.push(...(await checkCopies(fleet)))
  return wrong
}

async function newestTerm(fleet: Fleet): Promise<number> {
  return Math.max(0, ...(await fleet.views()).map(({ cluster }) => cluster.term))
}
