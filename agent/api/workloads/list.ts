import { setImmediate as othersFirst } from 'node:timers/promises'
import { type ExperimentSummary, jsonBytes, limits, summaryOf } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { memoize } from '../../state/memoize.ts'
import type { WorkloadRow, State } from '../../state/state.ts'
import { archiveOrder } from '../../store/metadata/archive-table.ts'
import { withArchived } from './archive.ts'
import { type Page, type PageQuery, Position, readToken, writeToken } from '../paging.ts'
import { experimentView } from '../views.ts'

/** Archived tasks that are read for one page. If few of them match, the page is short and has a next token. */
const maxScanned = 20_000
/** The number of tasks between yields to the event loop. */
const atOnce = 100

/** Returns a page of the experiments that match `meant`, newest first, from both the live tables and the archive. */
export async function listExperiments(
  cluster: Cluster,
  query: PageQuery & { readonly active?: boolean | undefined },
  meant: (row: WorkloadRow) => boolean,
): Promise<Page<ExperimentSummary>> {
  const position = readToken(Position, query.page_token)
  const resource_version = position?.version ?? cluster.status().applied
  const live = cluster.peers.liveness()
  const items: ExperimentSummary[] = []
  const pageUntil = (after?: string) => ({
    items,
    next_page_token: after === undefined ? null : writeToken({ version: resource_version, after }),
    resource_version,
  })
  let [bytes, scanned, sincePause, lastSeen] = [0, 0, 0, '']
  for await (const { row, state, isArchived } of allRows(cluster, position?.after, query.active)) {
    // The token holds a time alone, because the row that the search stopped at may be private.
    if (scanned >= maxScanned && row.created_at !== lastSeen) return pageUntil(lastSeen)
    lastSeen = row.created_at
    const isMeant = row.kind === 'experiment' && meant(row)
    if (isMeant) {
      const last = items.at(-1)
      if (last && (items.length >= query.page_size || bytes >= limits.pageBytes))
        return pageUntil(archiveOrder(last))
      const summary = summaryOf(experimentView(state(), row, live))
      items.push(summary)
      bytes += jsonBytes(summary)
    }
    if (isArchived) scanned += row.tasks.length || 1
    if ((isMeant || isArchived) && (sincePause += row.tasks.length) >= atOnce) {
      sincePause = 0
      await othersFirst()
    }
  }
  return pageUntil()
}

/** Live and archived rows, the newest first. Archived ones are read one at a time, because each can be megabytes. */
async function* allRows(cluster: Cluster, after: string | undefined, skipArchive = false) {
  const state = cluster.state()
  const old = skipArchive ? [] : cluster.archive().newestFirst(after)
  const live = newestFirst(state.workloads)
    .filter((row) => after === undefined || archiveOrder(row) < after)
    .values()
  const ofLive = (row: WorkloadRow) => ({ row, state: () => state, isArchived: false })
  let next = live.next().value
  for await (const record of old) {
    const row = record.workload
    for (; next && archiveOrder(next) > archiveOrder(row); next = live.next().value) yield ofLive(next)
    yield { row, state: () => withArchived(state, [record]), isArchived: true }
  }
  for (; next; next = live.next().value) yield ofLive(next)
}

const newestFirst = memoize((workloads: State['workloads']) =>
  Array.from(workloads.values(), (row) => ({ row, order: archiveOrder(row) }))
    .sort((a, b) => (a.order > b.order ? -1 : 1))
    .map(({ row }) => row),
)
