import type { Cluster } from '../../cluster/cluster.ts'
import type { TaskRow } from '../../state/state.ts'
import { type KeptStream, streamsHeldBy } from './repair-plan.ts'
import type { ReplicatedStreams } from '../streams/replicated-streams.ts'
import { streamName } from '../streams/local-streams.ts'

/** Collects the files that this node should store but has lost, with their other replicas. */
export class MissingBlobs {
  readonly #files = new Map<string, readonly string[]>()
  readonly #held: ReadonlySet<string>

  constructor(held: Iterable<string>) {
    this.#held = new Set(held)
  }

  /** Records the file if it is missing here and has other replicas. */
  check(sha256: string, holders: readonly string[]): void {
    if (holders.length > 1 && !this.#held.has(sha256)) this.#files.set(sha256, holders)
  }

  async getBack(
    fetch: (sha256: string, holders: readonly string[]) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    await oneByOne(this.#files, (file) => fetch(...file), signal)
  }
}

/** Fetches the logs and metrics that this node should store but has lost. `held` has the names of those it has. */
export async function getStreamsBack(
  cluster: Pick<Cluster, 'self' | 'state' | 'archive'>,
  streams: ReplicatedStreams,
  held: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<void> {
  const lost = new Map<string, KeptStream>()
  const check = (tasks: Iterable<TaskRow>) => {
    for (const stored of streamsHeldBy(tasks, cluster.self.node)) {
      const name = streamName(stored.key)
      if (!held.has(name)) lost.set(name, stored)
    }
  }
  // Check live tasks first, so that none is missed if it is archived meanwhile.
  check(cluster.state().tasks.values())
  for await (const { tasks } of cluster.archive().newestFirst()) check(tasks)
  await oneByOne(lost.values(), (stored) => streams.fetch(stored.key, stored, signal), signal)
}

/** Continues after failures, and throws the first error at the end. */
async function oneByOne<T>(
  all: Iterable<T>,
  fetch: (one: T) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const failures: unknown[] = []
  for (const one of all) if (!signal.aborted) await fetch(one).catch((error: unknown) => failures.push(error))
  if (failures.length) throw failures[0]
}
