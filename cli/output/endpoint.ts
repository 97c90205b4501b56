import type { Endpoint } from '../../contract/kinds/endpoint.ts'
import { curlExample, type ExampleAccess, pythonExample } from '../../contract/serving/examples.ts'
import { memoryText } from '../../contract/serving/memory.ts'
import type { EndpointStats } from '../../contract/serving/stats.ts'
import { sizeText } from './defaults.ts'
import { type Column, plain, properties, table } from './table.ts'
import { localTime } from './time.ts'

export function replicaCount({
  state,
  ready_replicas: ready,
  min_replicas: min,
  max_replicas: max,
}: Endpoint): string {
  // The replicas of a stopped endpoint get no requests, even before they have exited.
  return `${state === 'stopped' ? 0 : ready}/${min === max ? min : `${min}-${max}`}`
}

const revisionColumns: Column<Endpoint['revisions'][number]>[] = [
  { title: 'REVISION', cell: ({ revision }) => String(revision) },
  { title: 'TRAFFIC', cell: ({ traffic_percent }) => `${traffic_percent}%` },
  { title: 'MODEL', cell: ({ model }) => plain(model ?? '-') },
  { title: 'RUNTIME', cell: ({ runtime }) => plain(runtime) },
  { title: 'IMAGE', cell: ({ image }) => plain(image ?? '-') },
  { title: 'CREATED', cell: ({ created_at }) => localTime(created_at) },
  { title: 'FAILURE', cell: ({ failure }) => plain(failure?.message ?? '-') },
]

const replicaColumns: Column<Endpoint['replicas'][number]>[] = [
  { title: 'REPLICA', cell: ({ id }) => id },
  { title: 'REVISION', cell: ({ revision }) => String(revision) },
  { title: 'STATE', cell: ({ state }) => state },
  { title: 'NODE', cell: ({ cluster, node }) => plain(cluster ?? node ?? '-') },
  { title: 'REASON', cell: ({ reason }) => plain(reason?.message ?? '-') },
]

/** Formats an endpoint's URLs. A server of OpenAI's API is also served under the gateway's `/v1`. */
export function urlLines(
  { id, path, protocols }: Endpoint,
  { gateway, bundle }: ExampleAccess,
): [string, string][] {
  const lines: [string, string][] = [['URL', gateway + path]]
  if (!protocols.includes('openai')) return lines
  lines.push(['OpenAI URL', `${gateway}/v1 (model "${id}")`])
  if (bundle) lines.push(['CA bundle', bundle])
  return lines
}

/** Returns the advice on the size of the revision that was deployed last. */
export const sizeNotes = ({ revisions, revision }: Endpoint): string[] =>
  revisions.find((one) => one.revision === revision)?.notes?.map(({ message }) => plain(message)) ?? []

/** Returns the warnings of the last deployment. */
export const deployWarnings = ({ revisions, revision }: Endpoint): string[] =>
  revisions.find((one) => one.revision === revision)?.warnings?.map(({ message }) => plain(message)) ?? []

/** Formats what the cluster has read from the model's files, and the size of a replica. */
export function modelLines({
  model_task,
  vision,
  context_tokens,
  revisions,
  stable_revision,
  revision,
}: Endpoint): [string, string][] {
  const {
    runtime,
    base,
    file,
    resources,
    memory,
    context_tokens: reported,
  } = revisions.find((one) => one.revision === (stable_revision ?? revision)) ?? {}
  const lines = {
    Task: model_task && `${model_task}${vision ? ' with images' : ''} (runtime ${runtime})`,
    Directory: runtime !== 'llama.cpp' && model_task && file,
    'Base model': base,
    Context: context_tokens && `${runtime === 'vllm' && !reported ? 'about ' : ''}${context_tokens} tokens`,
    Resources: resources && `${sizeText(resources)} per replica`,
    'Each GPU': memory?.gpu && memoryText(memory.gpu),
    'Host memory': model_task && memory && memoryText(memory.host),
  }
  return Object.entries(lines).flatMap(([label, text]) => (text ? [[label, plain(text)]] : []))
}

/** Formats an endpoint with its revisions, its replicas and example client code. */
export function endpointDetails(endpoint: Endpoint, access: ExampleAccess, stats?: EndpointStats): string {
  const requests = stats?.points.reduce((sum, one) => sum + one.requests_per_second * stats.step_seconds, 0)
  const { id, state, reason, model, protocols, revisions, replicas } = endpoint
  return [
    properties([
      ['Name', id],
      ['State', reason ? `${state}: ${plain(reason.message)}` : state],
      ['Model', plain(model ?? '-')],
      ...modelLines(endpoint),
      ...sizeNotes(endpoint).map((note): [string, string] => ['Note', note]),
      ...deployWarnings(endpoint).map((text): [string, string] => ['Warning', text]),
      ['Ready', replicaCount(endpoint)],
      [
        'Requests',
        stats ? `${stats.in_flight} in flight, about ${requests?.toFixed()} in the last hour` : '-',
      ],
      ['Protocols', protocols.join(', ') || '-'],
      ...urlLines(endpoint, access),
    ]),
    table(revisionColumns, revisions),
    ...(replicas.length ? [table(replicaColumns, replicas)] : []),
    `Create a key with \`submarine endpoint api-key create NAME\`, then call the endpoint:\n\n${curlExample(endpoint, access)}\n`,
    `${pythonExample(endpoint, access)}\n`,
  ].join('\n')
}
