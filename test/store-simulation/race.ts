// Independent random steps rarely hit the short time between the first blob of a writer and its commit. A race aims at it.
import { contentsOf } from './contents.ts'
import { dayMs, type Operation } from './scheduler.ts'
import type { Simulation } from './simulation.ts'

/** Stalls a random writer at a random point, lets other work and faults overtake it, and then lets it go on. */
export async function race(simulation: Simulation): Promise<void> {
  const { cluster, jobs, rng, scheduler, work, stallsAt } = simulation
  const agent = rng.pick(cluster.agents)
  const { node } = agent
  const perform = async (start: () => unknown) => {
    await start()
    await scheduler.run()
  }
  const publishAndPurge = async () => {
    const job = jobs.submit(node)
    await perform(() => work.save(job, work.contents))
    await perform(() => work.delete({ kind: 'experiment', ref: job.task.workload }, true))
  }
  const repairLostNode = async () => {
    const lost = cluster.agents.find((one) => one !== agent && one.node.id !== cluster.log.leader)?.node
    if (!lost || cluster.agents.length < 3) return
    cluster.crash(lost)
    cluster.heartbeat()
    await simulation.wait(70_000)
    await perform(() => work.repair())
    // Its return makes the new copies look surplus until they are recorded.
    await cluster.start(lost)
    cluster.heartbeat()
  }
  const setOthersFull = (isFull: boolean) => {
    for (const one of cluster.nodes) cluster.setDiskFull(one, isFull && one !== node)
    cluster.heartbeat()
  }
  const writers = [
    () => work.save(jobs.submit(node)),
    () => work.save(jobs.submit(node), work.contents),
    () => work.sync(jobs.submit(node)),
    () => work.resume(agent, synced),
    () => work.resume(agent, synced),
    () => work.upload(agent),
    () => work.register(undefined, agent),
    repairLostNode,
    () => work.cache(agent),
  ]
  const disturbances = [
    publishAndPurge,
    publishAndPurge,
    () => work.delete(),
    () => work.evict(agent),
    () => work.cache(),
    () => cluster.setClockError(node, node.clockErrorMs + 2 * dayMs),
  ]
  if (!cluster.log.leader) return
  cluster.heartbeat()
  simulation.stallsAt = () => () => false
  // The shared files are soon on every node, so a resume or a cache needs new ones to have something to fetch.
  const synced = jobs.submit(rng.pick(cluster.agents).node)
  await perform(() => work.sync(synced, contentsOf(rng.int(2 ** 32), 1)))
  // Blobs that are garbage already can be collected as soon as the writer stalls.
  if (rng.chance(0.3)) await publishAndPurge().then(() => simulation.wait(40_000))
  const isAlone = rng.chance(0.4)
  if (isAlone) setOthersFull(true)
  cluster.heartbeat()

  const before = new Set(scheduler.running)
  if (rng.chance(0.2)) {
    simulation.stallsAt = () => once(rng.int(6))
    await simulation.collect([agent])
  }
  simulation.stallsAt = () => once(rng.chance(0.3) ? Infinity : rng.int(isAlone ? 25 : 60))
  await perform(rng.pick(writers))
  const racing = scheduler.running.difference(before)
  simulation.stallsAt = () => () => false
  for (let count = rng.int(3); count > 0; count--) await perform(rng.pick(disturbances))
  await simulation.wait(rng.pick([1000, 1000, 40_000, 40_000, 40_000, 1.1 * dayMs]))
  await simulation.collect()
  for (const operation of racing) await perform(() => simulation.continue(operation))
  await perform(() => work.evict(agent))
  if (isAlone) setOthersFull(false)
  simulation.stallsAt = stallsAt
}

/** Stalls an operation once: after this many pause points, or before its first commit. */
function once(points: number): Operation['stallsAt'] {
  let hasStalled = false
  return (point) => {
    if (hasStalled) return false
    hasStalled = points-- <= 0 || point.startsWith('propose')
    return hasStalled
  }
}
