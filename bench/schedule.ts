import { PerformanceObserver } from 'node:perf_hooks'
import { setImmediate, setTimeout as pause } from 'node:timers/promises'
import { allocationsOf } from '../agent/state/scheduling/allocations.ts'
import { ClusterIndex, finish } from '../agent/scheduler/cluster-index.ts'
import { planSteps } from '../agent/scheduler/plan.ts'
import type { Plan } from '../agent/scheduler/pass.ts'
import { sliceMs } from '../agent/plan-loop/slices.ts'
import { calm } from '../agent/scheduler/surroundings.ts'
import { holdsResources } from '../contract/index.ts'
import { Rng } from '../raft/testing/rng.ts'
import { generate, hostsFor, specOf, usualMix } from '../test/scheduler-simulation/jobs.ts'
import { Lab } from '../test/scheduler-simulation/lab.ts'
import { type Goals, type Row, row } from './report.ts'

export interface ScheduleOptions {
  readonly nodes: number
  readonly pending: number
  readonly passes: number
  readonly events: number
}

export const usualSchedule: ScheduleOptions = { nodes: 1000, pending: 10_000, passes: 11, events: 4000 }

/** As large as what this is made for. */
const largestLab = { nodes: 20, pending: 500, events: 400 }

/** On two cores; the last two are of whole agents (bench/placements). */
export const scheduleGoals: Goals = {
  'planner full pass': { most: 250 },
  'planner incremental decision p99': { most: 5 },
  'longest slice': { most: 10 },
  'placements committed': { least: 100 },
  'next one placed': { most: 200 },
}

/**
 * The planner alone, on a cluster at 95 % load with gangs, quotas and reservations: how long a pass over everything
 * takes, how long after one change its outcome is known, and how long the agent's loop is held at most. Planning waits
 * for nothing, so what else the machine does is in the figures too.
 */
export async function schedule(options: ScheduleOptions): Promise<Row[]> {
  const lab = filled(options)
  const slices = new Slices()
  const anew = await timed(options.passes, () => slices.anew(lab))
  const passes = await timed(options.passes, () => slices.plan(lab, 'all'))
  place(lab, await slices.plan(lab, 'all'))
  const { begun, decisions } = await incremental(lab, options.events, slices)
  const small = await incremental(
    filled({ ...options, ...largestLab }),
    Math.min(options.events, largestLab.events),
    slices,
  )
  return [
    row('planner full pass', 'ms', passes, [], true),
    row("a new leader's first pass", 'ms', anew, [], true),
    row('planner incremental decision p99', 'ms', [p99(decisions)], [], true),
    row('the same in a lab of 20 nodes', 'ms', [p99(small.decisions)], [], true),
    row(`the same of a new leader's first ${begun.length}`, 'ms', [p99(begun)], [], true),
    row('planner incremental decision', 'ms', decisions, [], true),
    row('longest slice', 'ms', [slices.longest], [], true),
    row('of that slice on a core, to a tick of the system', 'ms', [slices.longestOnCore], [], true),
    row("longest without the language's garbage collector", 'ms', [await slices.longestOfOurs()], [], true),
    row('longest garbage collection, in a slice or between', 'ms', [slices.longestCollection], [], true),
  ]
}

/** Of 95 % of the GPUs somebody runs something; as many wait as were asked for. */
function filled({ nodes, pending }: ScheduleOptions): Lab {
  const gpus = nodes * 8
  const lab = new Lab(hostsFor(gpus))
  const jobs = generate({ seed: 1, days: 4, gpus, ...usualMix, limited: 1, cpuOnly: 0.05 })
  const begun = lab.now
  let held = 0
  let next = 0
  while (held < gpus * 0.95 && next < jobs.length) {
    for (const job of jobs.slice(next, (next += 250))) lab.submit(job.id, specOf(job), job.owner)
    held += place(lab, finish(planSteps(lab.index, lab.state, calm(lab.now), { updateReasons: 'nothing' })))
    lab.now += 20_000
  }
  for (const job of jobs.slice(next, next + pending)) lab.submit(job.id, specOf(job), job.owner)
  for (const [team, gpu] of [
    ['bio', gpus / 3],
    ['nlp', gpus / 4],
  ] as const)
    lab.must({
      type: 'quota.put',
      subject: `team:${team}`,
      change: { limits: { gpu: Math.round(gpu) }, weight: 2, guaranteed_gpu: Math.floor(gpus / 125) },
    })
  for (let at = 0; at < 10; at++)
    lab.must({
      type: 'reservation.create',
      id: `r${at}`,
      name: `paper-${at}`,
      holders: ['team:vision'],
      over_running: true,
      gpus: at % 2 ? 4 : null,
      nodes: Array.from(
        { length: Math.ceil(nodes / 100) },
        (_, each) => `node-${Math.floor((at * nodes) / 10) + each + 1}`,
      ),
      starts_at: new Date(begun + 6 * 3600_000).toISOString(),
      ends_at: new Date(begun + 30 * 3600_000).toISOString(),
    })
  return lab
}

/** As the leader's loop proposes it. */
function place(lab: Lab, { commands, wait }: Plan): number {
  let gpus = 0
  for (const command of commands) {
    if (lab.propose(command) !== undefined || command.type !== 'workload.place') continue
    for (const { task, gpus: uuids } of command.placements) {
      lab.begin(task)
      gpus += uuids.length
    }
  }
  for (const { workload: id, reason } of wait) lab.propose({ type: 'workload.wait', id, reason })
  return gpus
}

/** Milliseconds: of the clock, since what the system tells of a thread's own time goes in ticks of several. */
const worked = (): number => performance.now()

function onCore(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}

const p99 = (times: readonly number[]): number =>
  times.toSorted((a, b) => a - b)[Math.floor(times.length * 0.99)] ?? 0

async function timed(count: number, work: () => Promise<unknown>): Promise<number[]> {
  const times: number[] = []
  while (times.length < count) {
    await setImmediate()
    const begin = worked()
    await work()
    times.push(worked() - begin)
  }
  return times
}

/** Tasks that were asked to leave, and whose time to do so is over. */
const victims = ({ state, now }: Lab): string[] =>
  [...allocationsOf(state).leaving.values()]
    .filter(({ evict }) => evict && Date.parse(evict.at) + evict.grace_seconds * 1000 <= now)
    .map(({ id }) => id)

/** So many decisions a new leader's program is still being compiled while it makes them. */
const beginning = 100

/** Something ends, at its time limit at the latest, or is submitted; then how long until all that follows from it is known. */
async function incremental(
  lab: Lab,
  events: number,
  slices: Slices,
): Promise<{ begun: number[]; decisions: number[] }> {
  const rng = new Rng(7)
  const more = generate({ seed: 2, days: 10, gpus: 512, ...usualMix, limited: 1 }).map((job) => ({
    ...job,
    id: `new-${job.id}`,
  }))
  const running = lab.state.tasks
    .valueSeq()
    .filter((task) => holdsResources(task.state))
    .map(({ id }) => id)
    .toArray()
  const times: number[] = []
  for (let at = 0; at < beginning + events; at++) {
    // Each comes in a turn of the loop of its own, as in an agent.
    await setImmediate()
    const [overdue] = lab.index.releases.overdue(lab.now)
    if (!overdue) lab.now += 1000
    const before = lab.state
    const isEnd = at % 2 === 0
    const job = more[at]
    const changed = lab.quietly(() => {
      for (const task of victims(lab)) lab.end(task, 'Stopped')
      if (isEnd) {
        for (const task of overdue?.workload.tasks ?? running.splice(rng.int(running.length), 1))
          if (holdsResources(lab.state.tasks.get(task)?.state ?? 'Stopped')) lab.end(task)
      } else if (job) lab.submit(job.id, specOf(job), job.owner)
    })
    if (lab.state === before) continue
    const begin = worked()
    lab.index.update(lab.state, changed)
    const found = await slices.plan(lab, 'cause')
    times.push(worked() - begin)
    place(lab, found)
  }
  return { begun: times.slice(0, beginning), decisions: times.slice(beginning) }
}

interface Span {
  readonly from: number
  readonly to: number
}

/** Steps as the planner's loop makes them, and the longest that was not let go of. */
class Slices {
  longest = 0
  /** Tells a slice that worked long from one that was made to wait, by the kernel or by the host of a virtual machine. */
  longestOnCore = 0
  readonly #long: Span[] = []
  readonly #collections: Span[] = []
  readonly #observer = new PerformanceObserver((list) => {
    for (const { startTime: from, duration } of list.getEntries())
      this.#collections.push({ from, to: from + duration })
  })

  constructor() {
    this.#observer.observe({ entryTypes: ['gc'] })
  }

  /** As a new leader plans: the index is made first, and follows every change from then on. */
  async anew({ state, now }: Lab): Promise<Plan> {
    return this.#through(planSteps(await this.#through(ClusterIndex.build(state)), state, calm(now)))
  }

  get longestCollection(): number {
    return this.#collections.reduce((most, { from, to }) => Math.max(most, to - from), 0)
  }

  plan(lab: Lab, updateReasons: 'all' | 'cause'): Promise<Plan> {
    return this.#through(planSteps(lab.index, lab.state, calm(lab.now), { updateReasons }))
  }

  async longestOfOurs(): Promise<number> {
    // What was collected is told when nothing else is to be done.
    await pause(100)
    this.#observer.disconnect()
    const collecting = ({ from, to }: Span) =>
      this.#collections.reduce(
        (sum, one) => sum + Math.max(0, Math.min(to, one.to) - Math.max(from, one.from)),
        0,
      )
    return Math.max(0, ...this.#long.map((slice) => slice.to - slice.from - collecting(slice)))
  }

  async #through<T>(steps: Generator<void, T, void>): Promise<T> {
    let fromOnCore = onCore()
    let from = worked()
    for (;;) {
      const step = steps.next()
      const to = worked()
      if (to - from > this.longest) [this.longest, this.longestOnCore] = [to - from, onCore() - fromOnCore]
      if (to - from >= 2) this.#long.push({ from, to })
      if (step.done) return step.value
      if (to - from < sliceMs) continue
      await setImmediate()
      fromOnCore = onCore()
      from = worked()
    }
  }
}
