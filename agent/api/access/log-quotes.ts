// Runs, endpoints and events repeat the reason of a task, and have more readers than its log.
import { type Actor, type Event, permits } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { withoutLogQuote } from '../../../contract/messages/log-quote.ts'
import { replicaSharing } from '../../state/resources/endpoints.ts'
import { resourceOf, resourceTarget } from '../../state/core/references.ts'
import type { ResourceRow, State } from '../../state/state.ts'
import { ownTarget } from './authorize.ts'

/** Returns a copy of an API object in which no reason or event quotes a log. */
export function withoutLogQuotes<T>(view: T): T {
  if (typeof view !== 'object' || !view) return view
  if (Array.isArray(view)) return view.map(withoutLogQuotes) as T
  const fields = Object.entries(view as Record<string, unknown>).map(([name, value]) => [
    name,
    withoutLogQuotes(value),
  ])
  const text = 'message' in view && 'text' in view && withoutLogQuote(view.text as Message)
  return { ...Object.fromEntries(fields), ...(text && { text, message: render(text) }) } as T
}

/** Whether the actor may read the logs of an endpoint's replicas. */
export const mayReadReplicaLogs = (actor: Actor, endpoint: ResourceRow): boolean =>
  permits(actor, 'experiment:read', {
    ...resourceTarget(endpoint),
    sharing: replicaSharing(endpoint.sharing),
  })

/** Returns an event as one of its readers sees it. A workload's readers may read its log, if their token allows that. */
export function eventSeenBy(actor: Actor, state: Pick<State, 'resources'>, event: Event): Event {
  const endpoint = event.subject.kind === 'endpoint' && resourceOf(state, 'endpoint', event.subject.id)
  const mayReadLog = endpoint
    ? mayReadReplicaLogs(actor, endpoint)
    : permits(actor, 'experiment:read', ownTarget(actor))
  return mayReadLog ? event : withoutLogQuotes(event)
}
