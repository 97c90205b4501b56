import { setImmediate as othersFirst } from 'node:timers/promises'
import type { Experiment } from '../../contract/index.ts'
import type { Cluster } from '../cluster/cluster.ts'
import type { Archived, ExperimentRow, State } from '../cluster/state.ts'
import { archiveOrder } from '../store/archive-table.ts'
import { withArchived } from './archive.ts'
import { type Page, type PageQuery, Position, readToken, writeToken } from './paging.ts'
import { experimentView } from './views.ts'

/** So many archived experiments are looked at for one page: where few are meant, it is short, and is gone on with. */
const mostLooks = 20_000
/** Between pauses, so that nothing else waits for a list. */
const atOnce = 100

/** A page of the experiments that are `meant`, the newest first, from the live tables and the archive as if they were one. */
export async function listExperiments(
  cluster: Cluster,
  query: PageQuery,
  meant: (row: ExperimentRow) => boolean,
): Promise<Page<Experiment>> {
  const position = readToken(Position, query.page_token)
  const version = position?.version ?? cluster.status().applied
  const state = cluster.state()
  const old = cluster.archive().newestFirst(position?.after)
  const live = newestFirst(state)
    .filter((row) => (position === undefined || archiveOrder(row) < position.after) && meant(row))
    .slice(0, query.page_size + 1)
  const { records, reached } = await matching(old, meant, query.page_size + 1, live[query.page_size])
  const whole = withArchived(state, records)
  const rows = [...live, ...records.map(({ experiment }) => experiment)]
    .filter((row) => reached === undefined || archiveOrder(row) >= reached)
    .toSorted((a, b) => (archiveOrder(a) > archiveOrder(b) ? -1 : 1))
  const items = rows.slice(0, query.page_size)
  const last = items.at(-1)
  const next = rows.length > items.length && last ? archiveOrder(last) : reached
  return {
    items: items.map((row) => experimentView(whole, row)),
    next_page_token: next === undefined ? null : writeToken({ version, after: next }),
    resource_version: version,
  }
}

/** Enough for a page. `reached`: where the look ended although there are more. */
async function matching(
  archive: ReturnType<ReturnType<Cluster['archive']>['newestFirst']>,
  meant: (row: ExperimentRow) => boolean,
  enough: number,
  /** What is older than this row is not on the page anyway. */
  end: ExperimentRow | undefined,
): Promise<{ records: Archived[]; reached?: string }> {
  const records: Archived[] = []
  let looks = 0
  for await (const record of archive) {
    const { experiment } = record
    if (end && archiveOrder(experiment) < archiveOrder(end)) break
    if (meant(experiment) && records.push(record) >= enough) break
    if (++looks >= mostLooks) return { records, reached: archiveOrder(experiment) }
    if (looks % atOnce === 0) await othersFirst()
  }
  return { records }
}

const sorted = new WeakMap<State['experiments'], ExperimentRow[]>()
function newestFirst({ experiments }: State): ExperimentRow[] {
  const known = sorted.get(experiments)
  if (known) return known
  const rows = Array.from(experiments.values(), (row) => ({ row, order: archiveOrder(row) }))
    .sort((a, b) => (a.order > b.order ? -1 : 1))
    .map(({ row }) => row)
  sorted.set(experiments, rows)
  return rows
}
