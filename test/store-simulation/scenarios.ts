// The shortest steps to each fault that random seeds have found. They keep a fault covered when the seeds change.
import { dayMs, type Operation } from './scheduler.ts'
import type { Simulation } from './simulation.ts'

/** Starts a sync on the first node that stalls just before its commit, and returns a function that lets it go on. */
async function stalledSync(simulation: Simulation): Promise<() => Promise<void>> {
  const { cluster, jobs, scheduler, work } = simulation
  const job = jobs.submit(cluster.node('node-1'))
  simulation.stallsAt = (kind) => (point) => kind === 'sync' && point.startsWith('propose')
  work.sync(job, work.contents.slice(0, 1))
  await scheduler.run()
  return async () => {
    await simulation.collect()
    simulation.continue(job.operation as Operation)
    await scheduler.run()
  }
}

/** Saves a job on the first node, and returns its ID. */
async function savedJob({ cluster, jobs, scheduler, work }: Simulation): Promise<string> {
  const job = jobs.submit(cluster.node('node-1'))
  work.save(job, work.contents)
  await scheduler.run()
  return job.task.workload
}

/** The scenarios, by their descriptions. */
export const scenarios: Record<string, (simulation: Simulation) => Promise<void>> = {
  async 'a writer stalls while the same bytes are published and purged'(simulation) {
    const commit = await stalledSync(simulation)
    await simulation.wait(1000)
    simulation.work.delete({ kind: 'experiment', ref: await savedJob(simulation) }, true)
    await simulation.scheduler.run()
    await simulation.wait(31_000)
    await commit()
  },
  async 'a writer stalls for a day'(simulation) {
    const commit = await stalledSync(simulation)
    await simulation.wait(dayMs)
    await commit()
  },
  async 'nodes restart with their clocks two days ahead while a writer stalls'(simulation) {
    const { cluster } = simulation
    const commit = await stalledSync(simulation)
    for (const node of cluster.nodes.slice(1)) {
      cluster.crash(node)
      cluster.setClockError(node, 2 * dayMs)
      await cluster.start(node)
    }
    await commit()
  },
  async 'a model is registered while a holder of its files is full'(simulation) {
    const { cluster, scheduler, work } = simulation
    const job = await savedJob(simulation)
    for (const node of cluster.nodes.slice(1)) cluster.setDiskFull(node, true)
    cluster.heartbeat()
    work.register(job, cluster.agents[0])
    await scheduler.run()
  },
}
