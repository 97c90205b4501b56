import type { Client } from '../../../contract/api/client.ts'
import { type Run, xAxisTag } from '../../../contract/tracking/run.ts'
import { byRelevance } from './fields.ts'
import { loadSharedMetrics } from './shared-metrics.ts'
import type { Subject } from './subjects.ts'
import { groupTag, xAxesOf } from './tags.ts'

export interface LoadedRuns {
  readonly items: readonly Run[]
  /** True if the runs have more parameters or metrics than were loaded. */
  readonly partial: boolean
  /** The metrics of an experiment, if the user can read none of its runs. */
  readonly shared?: Subject['metrics']
}

const maxKeys = 500
const isLarge = ({ params, metrics }: Run) =>
  Object.keys(params).length + Object.keys(metrics).length > maxKeys

/**
 * Loads up to 100 runs for charts. If they have too many keys, only 60 parameters and 100 of the metrics that contain
 * `search` are loaded. Throws ProblemError.
 */
export async function loadRuns(
  api: Pick<Client, 'call'>,
  which: { filter: string } | { experiment: string },
  search: string,
): Promise<LoadedRuns> {
  const find = (more: { page_size?: number; keys?: string[] }) =>
    api.call('runs.search', { body: { ...which, ...more } })
  let page = await find({ page_size: 1 })
  if (!page.total && 'experiment' in which)
    return { items: [], partial: false, shared: await loadSharedMetrics(api, which.experiment) }
  if (page.total <= 1) return { items: page.items, partial: false }
  if (!page.items.some(isLarge)) page = await find({})
  // The server ends a page of large runs early.
  if (page.items.length === Math.min(page.total, 100)) return { items: page.items, partial: false }
  const keysOf = (kind: 'params' | 'metrics') => [
    ...new Set(page.items.flatMap((run) => Object.keys(run[kind]))),
  ]
  const metrics = byRelevance(
    keysOf('metrics').filter((key) => key.toLowerCase().includes(search.toLowerCase())),
  )
  const axes = [...xAxesOf(page.items)].flatMap(([pattern, metric]) => [xAxisTag + pattern, metric])
  const keys = [...keysOf('params').slice(0, 60), ...metrics.slice(0, 100), groupTag, ...axes.slice(0, 38)]
  return { items: (await find({ keys })).items, partial: true }
}

/** Returns the filter that finds the runs with these IDs. */
export const filterOfIds = (ids: readonly string[]): string =>
  ['run_id', 'IN', `(${ids.map((id) => `'${encodeURIComponent(id)}'`).join()})`].join(' ')
