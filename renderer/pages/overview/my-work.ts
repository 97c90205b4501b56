import type { ExperimentSummary } from '../../../contract/api/objects.ts'
import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
import { logQuote } from '../../../contract/messages/log-quote.ts'
import type { Session } from '../../../contract/notebooks/session.ts'
import { holdsResources, isFinal, type RunState } from '../../../contract/workload/states.ts'
import { href } from '../../app/routes.ts'
import { localized } from '../../messages/localized.ts'
import { t } from '../../messages/overview.ts'
import { hourOf } from '../../ui/format.ts'
import { progressText } from '../flows/progress.ts'
import { shortReason } from '../../../contract/messages/waiting.ts'
import { language } from '../../messages/language.ts'

/** A job, a notebook session or an endpoint, as a row of the overview. */
export interface Work {
  readonly kind: 'experiment' | 'session' | 'replica'
  readonly name: string
  readonly at: string
  readonly state: RunState | 'Suspended'
  readonly details: string
  readonly gpus: number
  readonly nodes: readonly (string | null)[]
  readonly created_at: string
}

interface Owned {
  /** Newest first. */
  readonly experiments: readonly ExperimentSummary[]
  readonly sessions: readonly Session[]
  readonly endpoints: readonly Endpoint[]
}

const states: Partial<Record<Session['state'] | Endpoint['state'], Work['state']>> = {
  suspended: 'Suspended',
  pending: 'Queued',
  starting: 'Starting',
  ready: 'Running',
  updating: 'Running',
  stopping: 'Running',
}
const endedShown = 3

/** Lists a user's active work with notebooks and endpoints first, and then the last few jobs that ended. */
export function myWork({ experiments, sessions, endpoints }: Owned): Work[] {
  const jobs = experiments.filter(({ parent }) => !parent)
  const active = experiments.filter(({ state }) => !isFinal(state))
  const ended = jobs
    .filter(({ state }) => isFinal(state))
    .sort((a, b) => (b.finished_at ?? '').localeCompare(a.finished_at ?? ''))
  return [
    ...sessions.flatMap(ofSession),
    ...endpoints.flatMap(ofEndpoint),
    ...[...active.filter(({ parent }) => !parent), ...ended.slice(0, endedShown)].map((one) =>
      ofJob(one, active),
    ),
  ]
}

/** A pipeline or a sweep uses the resources of its children. */
function ofJob(job: ExperimentSummary, active: readonly ExperimentSummary[]): Work {
  const { id, name, state, reason, command = '', created_at } = job
  const parts = job.progress ? active.filter((one) => one.parent === id && holdsResources(one.state)) : [job]
  const why =
    reason &&
    !holdsResources(state) &&
    (logQuote(reason.text) ?? shortReason(reason, language) ?? localized(reason))
  return {
    kind: 'experiment',
    name,
    state: job.suspended ? 'Suspended' : state,
    created_at,
    at: href('experiment', { id }),
    details: why || (progressText(job) ?? command),
    gpus: parts.reduce((sum, { gpus, suspended }) => sum + (suspended ? 0 : gpus), 0),
    nodes: parts.flatMap(({ spec, nodes }) => spec.cluster ?? nodes.map((node) => node.name)),
  }
}

function ofSession(session: Session): Work[] {
  const { name, reason, stops_at, created_at } = session
  const state = states[session.state]
  const why = stops_at
    ? t.idleUntil(hourOf(Date.parse(stops_at)), session.resources.gpu)
    : reason && (shortReason(reason, language) ?? localized(reason))
  const details = why ?? session.environment ?? ''
  const gpus = state === 'Suspended' ? 0 : session.resources.gpu
  const nodes = [session.cluster ?? session.node]
  return state
    ? [{ kind: 'session', name, at: href('notebooks'), state, details, gpus, nodes, created_at }]
    : []
}

function ofEndpoint(endpoint: Endpoint): Work[] {
  const { id, name, reason, revisions, created_at } = endpoint
  const state = endpoint.state === 'failed' ? 'Failed' : states[endpoint.state]
  if (!state) return []
  const replicas = endpoint.replicas.filter((one) => !['failed', 'stopped', 'suspended'].includes(one.state))
  const gpusOf = (number: number) =>
    revisions.find(({ revision }) => revision === number)?.resources?.gpu ?? 0
  return [
    {
      kind: 'replica',
      name,
      state,
      created_at,
      at: href('endpoints', undefined, { endpoint: id }),
      details: reason ? localized(reason) : (endpoint.model ?? ''),
      gpus: replicas.reduce((sum, { revision }) => sum + gpusOf(revision), 0),
      nodes: replicas.map(({ cluster, node }) => cluster ?? node),
    },
  ]
}

/** Counts work by kind, such as `2 jobs, 1 notebook`. */
export const countByKind = (work: readonly Work[]): string =>
  (['experiment', 'session', 'replica'] as const)
    .flatMap((kind) => {
      const { length } = work.filter((one) => one.kind === kind)
      return length ? t[`${kind}s`](length) : []
    })
    .join(t.comma)
