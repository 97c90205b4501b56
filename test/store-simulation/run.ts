// Turns a seed into a sequence of work, faults and waiting.
import type { Agent } from './cluster.ts'
import { race } from './race.ts'
import { dayMs } from './scheduler.ts'
import { Simulation } from './simulation.ts'
import type { Work } from './work.ts'

/** The record of one simulation run. */
export interface Outcome {
  /** The invariants that were broken first. A run ends there. */
  readonly violations: readonly string[]
  readonly steps: readonly string[]
  /** The kinds of the operations that have succeeded. */
  readonly successes: readonly string[]
}

type Action = readonly [weight: number, act: () => unknown]

/** Runs `script` on a new cluster, and then lets the cluster settle. */
export async function simulate(
  seed: number,
  script: (simulation: Simulation) => Promise<void>,
): Promise<Outcome> {
  using simulation = await Simulation.create(seed)
  const { invariants, scheduler, successes } = simulation
  try {
    await script(simulation)
    if (!invariants.violations.length) await simulation.settle()
  } catch (error) {
    invariants.fail(`The simulation has failed: ${(error as Error).stack}`)
  }
  return { violations: invariants.violations, steps: scheduler.steps, successes }
}

/** Simulates one seed. The same seed always gives the same steps. Even seeds are shorter, and consist mostly of races. */
export const runSeed = (seed: number): Promise<Outcome> =>
  simulate(seed, async (simulation) => {
    const { rng, scheduler, cluster, invariants, work } = simulation
    // Each seed leaves out some actions and stresses others, which reaches rare states sooner (Groce et al., Swarm Testing, 2012).
    const vary =
      (share: number) =>
      ([weight, act]: Action): Action => [rng.chance(share) ? weight * (1 + rng.int(3)) : 0, act]
    const actions = [
      ...basicsOf(simulation, work).map(vary(1)),
      ...workOf(work).map(vary(0.6)),
      ...faultsOf(simulation).map(vary(0.4)),
    ].flatMap(([weight, act]) => Array<() => unknown>(weight).fill(act))
    simulation.stallsAt = () => {
      const usual = rng.pick([0, 0, 0.01, 0.05, 0.15])
      const beforeCommit = usual && rng.pick([0.15, 0.3, 0.7])
      return (point) => rng.chance(point.startsWith('propose') ? beforeCommit : usual)
    }
    const hasRaces = seed % 2 === 0
    for (let count = 0; count < (hasRaces ? 12 : 80) && !invariants.violations.length; count++) {
      await (hasRaces && rng.chance(0.5) ? race(simulation) : rng.pick(actions)())
      await scheduler.run()
      if (rng.chance(0.5)) cluster.heartbeat()
      await scheduler.pass(300)
    }
  })

function basicsOf(simulation: Simulation, work: Work): Action[] {
  const { rng, scheduler, cluster } = simulation
  const wait = () => {
    cluster.heartbeat()
    return simulation.wait(rng.pick([5000, 40_000, 40_000, 40_000, 2 * 3600_000, 1.1 * dayMs]))
  }
  const someAgents = () => cluster.agents.filter(() => rng.chance(0.8))
  const collect = () => simulation.collect(someAgents(), rng.chance(0.3))
  const continueOne = () => {
    const stalled = [...scheduler.running].filter(({ isStalled }) => isStalled)
    if (stalled.length) simulation.continue(rng.pick(stalled))
  }
  const recover = async () => {
    const node = rng.pick(cluster.nodes)
    if (!node.agent && !node.isLost) await cluster.start(node, rng.chance(0.5) ? rng.int(20) : 0)
    if (!cluster.log.leader && cluster.agents.length > 1) cluster.setLeader(rng.pick(cluster.agents).node.id)
  }
  return [
    [6, () => work.save()],
    [6, () => work.delete()],
    [10, continueOne],
    [4, collect],
    [4, () => wait().then(collect)],
    [2, wait],
    [4, recover],
  ]
}

const workOf = (work: Work): Action[] => [
  [4, () => work.sync()],
  [2, () => work.cancelSync()],
  [3, () => work.resume()],
  [2, () => work.upload()],
  [2, () => work.uploadFile()],
  [2, () => work.register()],
  [4, () => work.cache()],
  [3, () => work.evict()],
  [3, () => work.purge()],
  [2, () => work.restore()],
  [1, () => work.expire()],
  [3, () => work.repair()],
  [1, () => work.scrub()],
]

function faultsOf({ rng, cluster, scheduler }: Simulation): Action[] {
  const onAgent = (act: (agent: Agent) => unknown) => () => act(rng.pick(cluster.agents))
  const crash = async ({ node }: Agent) => {
    cluster.crash(node)
    if (!cluster.agents.length || rng.chance(0.5))
      await cluster.start(node, rng.chance(0.5) ? rng.int(20) : 0)
  }
  const lose = ({ node }: Agent) => {
    // Two copies survive the loss of one node.
    if (cluster.agents.length === 3 && rng.chance(0.3)) cluster.lose(node)
  }
  const lag = (agent: Agent) => {
    scheduler.note(`${agent.node.id} ${agent.replica.isLagging ? 'catches up' : 'begins to lag'}`)
    cluster.setLagging(agent, !agent.replica.isLagging)
  }
  const fill = ({ node }: Agent) => cluster.setDiskFull(node, !node.space.full)
  const jump = ({ node }: Agent) =>
    cluster.setClockError(node, node.clockErrorMs && rng.chance(0.5) ? 0 : rng.pick([-3, 2, 10]) * dayMs)
  return [
    [2, onAgent(crash)],
    [1, onAgent(lose)],
    [2, onAgent(lag)],
    [3, onAgent(fill)],
    [2, onAgent(jump)],
    [1, () => cluster.setLeader(null)],
    [1, () => (cluster.replyLoss = cluster.replyLoss ? 0 : 0.1)],
  ]
}
