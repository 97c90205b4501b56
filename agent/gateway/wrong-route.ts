import { type ModelTask, modelTasks } from '../../contract/serving/tasks.ts'
import { type EndpointRow, revisionOf } from '../state/resources/endpoints.ts'
import { GatewayError } from './errors.ts'

const generative: readonly ModelTask[] = ['chat', 'completion']

/** The tasks that can answer each route. The model's own server decides about any other route. */
const tasksOfRoute = new Map<string, readonly ModelTask[]>([
  ['/v1/chat/completions', generative],
  ['/v1/completions', generative],
  ['/v1/responses', generative],
  ['/v1/messages', generative],
  ['/v1/messages/count_tokens', generative],
  ['/v1/embeddings', ['embedding']],
  ['/v1/rerank', ['reranking']],
  // Some language models take audio.
  ['/v1/audio/transcriptions', ['transcription', 'chat']],
])

/** Throws GatewayError `wrong_route` if no revision in use can answer a POST to `path`, which starts with /v1. */
export function checkRoute(row: EndpointRow, path: string): void {
  const route = path.replace(/\?.*/, '')
  const templates = [row.status.stable, row.status.target].flatMap((n) => revisionOf(row, n)?.template ?? [])
  const mayAnswer = templates.some(({ task, protocols, source }) => {
    if (!task) return true
    if (!protocols.includes('openai')) return false
    // A server's own options can add routes, as --embeddings does in llama.cpp.
    return !!(source.args?.length || source.command) || tasksOfRoute.get(route)?.includes(task) !== false
  })
  const task = templates[0]?.task
  if (mayAnswer || !task) return
  const { path: right } = modelTasks[task]
  const url = right.startsWith('/v1/') ? right : `/endpoints/${row.id}${right}`
  const message = `Model ${row.id} has the task ${task}, so it cannot answer ${route}. Use POST ${url}.`
  throw new GatewayError(400, 'wrong_route', message)
}
