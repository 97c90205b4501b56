// Faults that the store has today. A seed that meets one ends there and is counted, but does not fail. Each fault has a
// shortest scenario, which fails the simulation once the fault is fixed, so that its entry must then be deleted.
import type { Deletion, MissingCopy, Violation } from './invariants.ts'
import { dayMs, type Operation } from './scheduler.ts'
import type { Simulation } from './simulation.ts'

/** A way in which today's store breaks an invariant. */
export interface KnownFault {
  readonly name: string
  readonly description: string
  /** It must be narrow, because it also hides new bugs with the same symptoms. */
  readonly explains: (missing: MissingCopy) => boolean
  readonly scenario: (simulation: Simulation) => Promise<void>
}

/** Matches a copy that a collection deleted before its writer could commit the row. */
const collectedBeforeCommit =
  (applies: (deletion: Deletion, writer: Operation) => boolean) =>
  ({ node, deletion, writer }: MissingCopy) => {
    if (!writer || deletion?.by.kind !== 'collect') return false
    // The final save of a task does protect the copy on its own node.
    const isProtected = writer.kind === 'save' && writer.agent.node === node
    return !isProtected && applies(deletion, writer)
  }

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

/** The faults that are not fixed yet. */
export const knownFaults: readonly KnownFault[] = [
  {
    name: 'same-bytes-deleted',
    description:
      'A writer loses a blob after 30 seconds if other data with that blob is published and deleted meanwhile.',
    explains: collectedBeforeCommit(({ at, namedAt, jumpedAt }, { startedAt }) => {
      const looksSlow = at - startedAt >= 30_000 || jumpedAt >= startedAt
      return namedAt >= startedAt && looksSlow
    }),
    async scenario(simulation) {
      const commit = await stalledSync(simulation)
      await simulation.wait(1000)
      simulation.work.delete({ kind: 'experiment', ref: await savedJob(simulation) }, true)
      await simulation.scheduler.run()
      await simulation.wait(31_000)
      await commit()
    },
  },
  {
    name: 'writer-stalls-for-a-day',
    description: 'A writer commits a row although its blobs were collected, if it has stalled for a day.',
    explains: collectedBeforeCommit(({ at }, { startedAt }) => at - startedAt >= dayMs),
    async scenario(simulation) {
      const commit = await stalledSync(simulation)
      await simulation.wait(dayMs)
      await commit()
    },
  },
  {
    name: 'restart-hides-clock-jump',
    description:
      'An agent that starts after its clock has jumped ahead collects the blobs of writers at once.',
    explains: collectedBeforeCommit(
      ({ by, jumpedAt }, { startedAt }) => jumpedAt >= startedAt && by.agent.startedAt >= jumpedAt,
    ),
    async scenario(simulation) {
      const { cluster } = simulation
      const commit = await stalledSync(simulation)
      for (const node of cluster.nodes.slice(1)) {
        cluster.crash(node)
        cluster.setClockError(node, 2 * dayMs)
        await cluster.start(node)
      }
      await commit()
    },
  },
  {
    name: 'manifest-misses-holder',
    description:
      'A new manifest for stored files has one copy until a holder that was down or full has fetched it.',
    explains: ({ item, blob, wasOnHolder, deletion, writer }) => {
      const isManifest = item.form === 'tree' && blob === item.sha256
      // The row is that of a registration, or the node that stood in for the holder has collected its copy.
      const isDerived = writer ? writer.kind === 'register' : !deletion
      return isManifest && wasOnHolder && isDerived
    },
    async scenario(simulation) {
      const { cluster, scheduler, work } = simulation
      const job = await savedJob(simulation)
      for (const node of cluster.nodes.slice(1)) cluster.setDiskFull(node, true)
      cluster.heartbeat()
      work.register(job, cluster.agents[0])
      await scheduler.run()
    },
  },
]

/** Returns the known fault that explains a violation, if any. */
export const knownFaultOf = ({ missing }: Violation): KnownFault | undefined =>
  missing && knownFaults.find(({ explains }) => explains(missing))
