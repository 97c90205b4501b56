import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { Applied } from '../../state/commands.ts'
import { treesOfResource } from '../../state/storage/replicated-content.ts'
import type { State, TableName } from '../../state/state.ts'
import type { LocalBlobs } from '../blobs/local-blobs.ts'
import { lingerMs } from '../leases/local-leases.ts'
import type { TreeRef } from '../trees/manifest.ts'
import { outputTreesOf } from './repair-plan.ts'

/** Fewer bytes of blobs whose leases have ended can wait for the regular collection. */
const largeBytes = 16 * 1024 ** 2
/** After this many ms, the lease of the writer of deleted data has ended too. */
const afterLeasesMs = lingerMs + 5000

type Keys = (table: TableName) => string[]

/**
 * Asks for a collection when stored data is replaced, deleted or given up, so that its space is free within a minute. A task
 * that rewrites a large checkpoint would otherwise fill the disks with old versions. It decides only when, never what.
 */
export class ContentChanges {
  /** How often a collection was asked for. The first request is the one at the start. */
  requests = 0
  readonly #cluster: Pick<Cluster, 'state'>
  readonly #local: Pick<LocalBlobs, 'size'>
  #state: State
  #releasedBytes = 0
  /** In monotonic ms. */
  #dueAt: number[] = []

  constructor(cluster: Pick<Cluster, 'state'>, local: Pick<LocalBlobs, 'size'>) {
    this.#cluster = cluster
    this.#local = local
    this.#state = cluster.state()
    // Data may have been deleted while this agent was down.
    this.schedule()
  }

  notice({ changed, archived, restored }: Applied): void {
    const before = this.#state
    const after = (this.#state = this.#cluster.state())
    const isMoved = (id: string) =>
      archived?.has((after.tasks.get(id) ?? before.tasks.get(id))?.workload ?? '')
    const keys: Keys = (table) =>
      [...(changed.get(table) ?? [])].filter((id) => table !== 'tasks' || !isMoved(id))
    const tables = ['tasks', 'resources', 'trash', 'blobs', 'images'] as const
    if (tables.some((table) => keys(table).some((id) => !after[table].has(id)))) this.schedule(0)
    const writes = keys('trackingBatches').flatMap((index) => after.trackingBatches.get(index)?.writes ?? [])
    if (writes.some(({ type }) => ['purge', 'delete_files', 'expire_files'].includes(type))) this.schedule(0)
    const digests = new Set(treesOf(after, keys).map(({ sha256 }) => sha256))
    const isReplaced = treesOf(before, keys).some(({ sha256 }) => !digests.has(sha256))
    const hasExpired = (id: string) => after.tasks.get(id)?.expired !== before.tasks.get(id)?.expired
    if (restored || isReplaced || keys('tasks').some(hasExpired)) this.schedule()
  }

  /** Only a collection can tell whether their writer has committed them, replaced a run's file with them, or failed. */
  async noticeReleased(blobs: Iterable<string>): Promise<void> {
    for (const sha256 of blobs) {
      if ((this.#releasedBytes += (await this.#local.size(sha256).catch(() => 0)) ?? 0) < largeBytes) continue
      this.#releasedBytes = 0
      this.#dueAt.push(performance.now())
      return
    }
  }

  /** Whether a collection should run now. Each reason is reported once. */
  takeDue(): boolean {
    const later = this.#dueAt.filter((at) => at > performance.now())
    const isDue = later.length < this.#dueAt.length
    this.#dueAt = later
    return isDue
  }

  /** Asks for a collection in `delayMs`, and for one after the leases have ended. The default lets a download begin. */
  schedule(delayMs = afterLeasesMs): void {
    const now = performance.now()
    this.requests++
    this.#dueAt = [Math.min(...this.#dueAt, now + delayMs), now + afterLeasesMs]
  }
}

const treesOf = ({ tasks, resources, trash, blobs }: State, keys: Keys): TreeRef[] => [
  ...keys('tasks')
    .flatMap((id) => tasks.get(id) ?? [])
    .flatMap(outputTreesOf),
  ...keys('resources')
    .flatMap((id) => resources.get(id) ?? [])
    .flatMap(treesOfResource),
  ...keys('trash').flatMap((id) => trash.get(id)?.trees ?? []),
  ...keys('blobs').flatMap((sha256) => {
    const row = blobs.get(sha256)
    return row?.tree?.from_outputs ? { sha256, holders: row.holders } : []
  }),
]
