import { z } from 'zod'
import type { Actor, Event } from '../../contract/index.ts'
import { eventSearch } from '../../contract/grammar/word-search.ts'
import { ownersOf } from '../store/metadata/archive.ts'
import type { EventQuery } from '../cluster-interface/cluster.ts'
import type { Archived, State } from '../state/state.ts'
import { authorizeOwn, findExperiment } from './access/authorize.ts'
import { withArchived } from './workloads/archive.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from './context.ts'
import { type Page, type PageQuery, readToken, writeToken } from './paging.ts'
import { mayReadEvent } from './access/redact.ts'
import { eventView } from './views.ts'
import { eventSeenBy } from './access/log-quotes.ts'

type Query = PageQuery & ReadQuery
type SearchQuery = Query & { readonly search?: string | undefined }

const maxScans = 50
const Position = z.strictObject({ version: z.int().min(0), after: z.string().max(100) })

export function createEvents({ cluster }: ServiceDeps) {
  /**
   * Returns the matching events that the actor may see. The scan is bounded, so a page can be short and still have a next
   * page token.
   */
  async function seenBy(actor: Actor, query: SearchQuery): Promise<Page<Event>> {
    const isSought = eventSearch(query.search ?? '')
    const items: Event[] = []
    let found: Page<Event> | undefined
    for (let scan = 0; scan < maxScans && items.length < query.page_size; scan++) {
      const page_token: string | null | undefined = found ? found.next_page_token : query.page_token
      if (page_token === null) break
      const page_size = query.page_size - items.length
      found = await page(actor, { ...query, page_size, page_token }, { order: 'newest' })
      const sought = found.items.filter(isSought)
      const state = await stateOf(sought)
      items.push(...sought.filter((event) => mayReadEvent(actor, state, event)))
    }
    return { ...(found ?? (await page(actor, query, { order: 'newest' }))), items }
  }
  /** Returns a state that includes the experiments of these events, even if they are archived. */
  async function stateOf(events: readonly Event[]): Promise<State> {
    const state = cluster.state()
    const { tasks } = state
    const ids = events.flatMap(({ subject: { kind, id } }) => {
      if (kind === 'experiment') return [id]
      return kind === 'task' && !tasks.has(id) ? ownersOf(id) : []
    })
    const subjects = new Set(events.map(({ subject }) => subject.id))
    const records: Archived[] = []
    // One at a time, and only what decides access: a whole record can be megabytes.
    for (const id of new Set(ids.filter((one) => !state.workloads.has(one))))
      for (const { workload, tasks: all } of await cluster.archive().find('id', id))
        records.push({
          workload: { ...workload, spec: { ...workload.spec, roles: {} }, tags: {}, tasks: [] },
          tasks: all.filter((task) => subjects.has(task.id)),
        })
    return withArchived(state, records)
  }
  async function page(
    actor: Actor,
    query: Query,
    of: Pick<EventQuery, 'subject' | 'order'>,
  ): Promise<Page<Event>> {
    const position = readToken(Position, query.page_token)
    const version = position?.version ?? cluster.status().applied
    const { items, next } = await cluster.events({
      ...of,
      limit: query.page_size,
      ...(position ? { after: position.after } : {}),
    })
    const next_page_token = next === null ? null : writeToken({ version, after: next })
    const seen = items.map((row) => eventSeenBy(actor, cluster.state(), eventView(row)))
    return { items: seen, next_page_token, resource_version: version }
  }
  return {
    async list(actor: Actor, query: SearchQuery): Promise<Page<Event>> {
      authorizeOwn(actor, 'event:read')
      await awaitConsistency(cluster, query.consistency)
      return seenBy(actor, query)
    },
    async ofExperiment(actor: Actor, ref: string, query: Query): Promise<Page<Event>> {
      await awaitConsistency(cluster, query.consistency)
      const { row } = await findExperiment(cluster, actor, 'event:read', ref, query.consistency)
      return page(actor, query, { order: 'oldest', subject: { kind: 'experiment', id: row.id } })
    },
  }
}
