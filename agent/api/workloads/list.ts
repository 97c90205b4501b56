import { setImmediate as othersFirst } from 'node:timers/promises'
import {
  type Actor,
  type ExperimentSummary,
  failedWith,
  isFinal,
  jsonBytes,
  limits,
  type RunState,
  searchTextOf,
  summaryOf,
} from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { memoize } from '../../state/core/memoize.ts'
import type { WorkloadRow, State } from '../../state/state.ts'
import { archiveOrder } from '../../store/metadata/archive-table.ts'
import { type ArchiveFilter, labelsSeenBy, projectLabel } from '../../store/metadata/archive-search.ts'
import { wordsOf } from '../../../contract/grammar/word-search.ts'
import { hasUnsaved } from '../../state/tasks/unsaved.ts'
import { mayRead } from '../access/authorize.ts'
import { withArchived } from './archive.ts'
import { type Page, type PageQuery, Position, readToken, writeToken } from '../paging.ts'
import { experimentView } from '../views.ts'
import { resourceId } from '../../../contract/kinds/define.ts'
import type { ProjectRow } from '../../state/tracking/projects.ts'
import { namesOfProject, projectOfJob } from '../../state/workloads/projects.ts'
import { userOf } from '../access/actors.ts'
import { findResource } from '../resources.ts'

export interface ExperimentFilter {
  readonly state?: RunState | undefined
  readonly active?: boolean | undefined
  readonly top_level?: boolean | undefined
  readonly unsaved?: boolean | undefined
  readonly owner?: string | undefined
  readonly name?: string | undefined
  readonly project?: string | undefined
  readonly search?: string | undefined
}

/** `projects` are the names of `project`. */
type Filter = ExperimentFilter & { readonly projects: readonly string[] | undefined }

/** Archived tasks that are read for one page. If few of them match, the page is short and has a next token. */
const maxScanned = 20_000
/** The number of tasks between yields to the event loop. */
const atOnce = 100
/** Searching this many characters for one word counts as one task. */
const charsPerTask = 2000

/** Returns a page of the matching experiments that the actor may see, newest first, including archived ones. */
export async function listExperiments(
  cluster: Cluster,
  actor: Actor,
  query: PageQuery & ExperimentFilter,
): Promise<Page<ExperimentSummary>> {
  const position = readToken(Position, query.page_token)
  const resource_version = position?.version ?? cluster.status().applied
  const live = cluster.peers.liveness()
  const words = wordsOf(query.search ?? '')
  const project =
    query.project === undefined ? undefined : projectFilter(cluster.state(), actor, query.project)
  const items: ExperimentSummary[] = []
  const pageUntil = (after?: string) => ({
    items,
    next_page_token: after === undefined ? null : writeToken({ version: resource_version, after }),
    resource_version,
  })
  let bytes = 0
  let scanned = 0
  let sincePause = 0
  let lastSeen = ''
  for await (const { row, state, isArchived, isMeant } of candidates(
    cluster,
    actor,
    { ...query, projects: project?.names },
    position?.after,
  )) {
    // The token holds a time alone, because the row that the search stopped at may be private.
    if (scanned >= maxScanned && row.created_at !== lastSeen) return pageUntil(lastSeen)
    lastSeen = row.created_at
    const text = isMeant && words.length ? cachedTextOf(row) : ''
    if (isMeant && words.every((word) => text.includes(word))) {
      const last = items.at(-1)
      if (last && (items.length >= query.page_size || bytes >= limits.pageBytes))
        return pageUntil(archiveOrder(last))
      const summary = summaryOf(experimentView(state(), row, live))
      items.push(summary)
      bytes += jsonBytes(summary)
    }
    if (isArchived) scanned += row.tasks.length || 1
    sincePause += row.tasks.length + (words.length * text.length) / charsPerTask
    if (sincePause >= atOnce) {
      sincePause = 0
      await othersFirst()
    }
  }
  if (project?.notFound && !items.length && !position) throw project.notFound
  return pageUntil()
}

/** Jobs can name a project that does not exist yet, so a missing one is an error only if it has no jobs either. */
function projectFilter(state: State, actor: Actor, ref: string): { names: string[]; notFound?: Error } {
  try {
    return { names: namesOfProject(state, findResource(actor, state, 'project', ref) as ProjectRow) }
  } catch (error) {
    if (!failedWith(error, 'not_found')) throw error
    return { names: [resourceId(userOf(actor), ref)], notFound: error }
  }
}

function matches(row: WorkloadRow, { state, active, top_level, owner, name, projects }: Filter): boolean {
  return (
    (!projects || projects.includes(projectOfJob(row))) &&
    (state === undefined || row.state === state) &&
    !(top_level && row.parent) &&
    !(active && isFinal(row.state)) &&
    (owner === undefined || row.owner === owner) &&
    (name === undefined || row.name === name)
  )
}

/** Returns undefined if no archived experiment can match. They have all ended, and have no unsaved files. */
function archiveFilterOf(current: State, actor: Actor, query: Filter): ArchiveFilter | undefined {
  const { state, owner, name, top_level, search, projects } = query
  if (actor.kind === 'task' || query.active || query.unsaved || (state && !isFinal(state))) return undefined
  const needed = [
    name && `name:${name}`,
    owner && `user:${owner}`,
    state && `state:${state}`,
    top_level && 'top',
  ]
  const groups = needed.flatMap((label) => (label ? [[label]] : []))
  if (projects) groups.push(projects.map(projectLabel))
  return { labels: [...groups, ...labelsSeenBy(current, actor)], search }
}

const cachedTextOf = memoize(searchTextOf)

/**
 * Yields the live rows that match, and the archived rows that the indexes cannot rule out, newest first. The caller checks
 * the words of a search, because that can be slow.
 */
async function* candidates(cluster: Cluster, actor: Actor, query: Filter, after: string | undefined) {
  const state = cluster.state()
  const isMeant = (row: WorkloadRow) =>
    matches(row, query) &&
    row.kind === 'experiment' &&
    (!query.unsaved || hasUnsaved(state, row)) &&
    mayRead(state, actor, row)
  const live = newestFirst(state.workloads)
    .values()
    .filter((row) => (after === undefined || archiveOrder(row) < after) && isMeant(row))
  const filter = archiveFilterOf(state, actor, query)
  const old = filter ? cluster.archive().newestFirst(after, filter) : []
  const ofLive = (row: WorkloadRow) => ({ row, state: () => state, isArchived: false, isMeant: true })
  let next = live.next().value
  for await (const record of old) {
    const row = record.workload
    for (; next && archiveOrder(next) > archiveOrder(row); next = live.next().value) yield ofLive(next)
    yield { row, state: () => withArchived(state, [record]), isArchived: true, isMeant: isMeant(row) }
  }
  for (; next; next = live.next().value) yield ofLive(next)
}

const newestFirst = memoize((workloads: State['workloads']) =>
  Array.from(workloads.values(), (row) => ({ row, order: archiveOrder(row) }))
    .sort((a, b) => (a.order > b.order ? -1 : 1))
    .map(({ row }) => row),
)
