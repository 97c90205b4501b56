import path from 'node:path'
import { type Command, Option } from 'commander'
import type { HttpRequest } from '../../client/pool.ts'
import type { Endpoint } from '../../contract/kinds/endpoint.ts'
import { mayTakeImages } from '../../contract/serving/chat.ts'
import { callExample, exampleRequest, inputOptions } from '../../contract/serving/examples.ts'
import { chatBody, inputsOf, type ModelInput, modelRequest, taskOf } from '../../contract/serving/requests.ts'
import { type ModelResult, readResult, type ScoredLabel } from '../../contract/serving/results.ts'
import { type ModelTask, modelTasks } from '../../contract/serving/tasks.ts'
import type { Connection } from '../connection/open.ts'
import { UsageError } from '../failure.ts'
import { readInputFile } from '../input-file.ts'
import { print } from '../output/print.ts'
import { type Column, plain, table } from '../output/table.ts'
import { textOf } from '../spec/read.ts'
import type { Terminal } from '../terminal.ts'
import { type CommonOptions, connected, type Tool } from '../tool.ts'
import { repeated } from '../commands/options.ts'
import { callEndpoint, printResponse } from './gateway.ts'
import { awaitWake } from './rollout.ts'

interface CallOptions extends CommonOptions {
  prompt?: string
  file?: string
  document?: string[]
  label?: string[]
  data?: string
  path?: string
}

/** Adds the options and the action of `endpoint call`. */
export function callOptions(command: Command, tool: Tool): void {
  command
    .option('--prompt <text>', 'Text for the model, such as a chat message, a query or a question')
    .option('-f, --file <path>', 'Image or audio file for the model')
    .option('--document <text>', "Document to rerank, or a question's context (repeatable)", repeated)
    .option('--label <label>', 'Candidate label for zero-shot classification (repeatable)', repeated)
    .addOption(
      new Option('--data <json>', 'Request body; @FILE reads a file, and - reads stdin').conflicts([
        'prompt',
        'file',
        'document',
        'label',
      ]),
    )
    .option('--path <path>', "Path on the server (default: that of the model's task, or /invocations)")
    .action((ref: string, options: CallOptions) =>
      connected(tool, options, async (connection) => {
        const query = { consistency: 'local' } as const
        const endpoint = await connection.client.call('endpoints.get', { params: { endpoint: ref }, query })
        const { prompt, file, document, label, data } = options
        const isRaw =
          (prompt ?? file ?? document ?? label) === undefined && (data ?? options.path) !== undefined
        await (isRaw ? callRaw : callModel)(tool.terminal, connection, endpoint, options)
      }),
    )
}

const pathOf = (endpoint: Endpoint, given: string | undefined) =>
  endpoint.path + (given ?? exampleRequest(endpoint).path).replace(/^\/?/, '/')

async function callRaw(terminal: Terminal, connection: Connection, endpoint: Endpoint, options: CallOptions) {
  const { data } = options
  const body =
    data === '-'
      ? await textOf(terminal, data)
      : data?.startsWith('@')
        ? await readInputFile(terminal, data.slice(1))
        : data
  const response = callEndpoint(connection, pathOf(endpoint, options.path), body)
  await printResponse(terminal, await awaitWake(terminal, connection, endpoint, response), false)
}

async function callModel(
  terminal: Terminal,
  connection: Connection,
  endpoint: Endpoint,
  options: CallOptions,
) {
  const task = taskOf(endpoint)
  if (!task)
    throw new UsageError(`The inputs of endpoint ${endpoint.id} are not known.`, 'Use --data or --path.')
  const input = await inputOf(terminal, endpoint, task, options)
  const target = pathOf(endpoint, options.path)
  const send = (body: HttpRequest['body'], contentType?: string) =>
    awaitWake(terminal, connection, endpoint, callEndpoint(connection, target, body, contentType))
  if (task === 'chat' && options.output === 'table') {
    const body = JSON.stringify({ ...(await chatBody(endpoint.id, input)), stream: true })
    return printResponse(terminal, await send(body), true)
  }
  const { body, contentType } = await modelRequest(task, endpoint.id, input)
  const response = await send(body, contentType)
  if (!response.headers.get('content-type')?.includes('json')) return printResponse(terminal, response, false)
  const json: unknown = await response.json()
  print(terminal, options.output, json, () => resultText(readResult(json, input), json))
}

/** Throws UsageError unless the options are exactly those of the task. */
async function inputOf(
  terminal: Terminal,
  endpoint: Endpoint,
  task: ModelTask,
  options: CallOptions,
): Promise<ModelInput> {
  const { prompt: text, document: documents, label: labels, file } = options
  const given = Object.entries({ text, file, documents, labels }).filter(([, value]) => value !== undefined)
  const needed = inputsOf(task)
  if (task === 'chat' && file !== undefined && mayTakeImages(endpoint)) needed.push('file')
  if (given.map(([name]) => name).join() !== needed.join()) {
    const names = needed.map((name) => inputOptions[name]).join(' and ')
    const what = `Endpoint ${endpoint.id} has the task ${task}, which takes ${modelTasks[task].input} with ${names}.`
    throw new UsageError(what, `For example: ${callExample(endpoint)}`)
  }
  const content = file === undefined ? undefined : new Uint8Array(await readInputFile(terminal, file))
  return { text, documents, labels, file: content && new File([content], path.basename(file ?? '')) }
}

const scoreColumns: Column<ScoredLabel>[] = [
  { title: 'SCORE', cell: ({ score }) => score?.toFixed(4) ?? '-' },
  {
    title: 'RESULT',
    cell: ({ label, box }) =>
      plain(label) + (box ? ` at (${box.xmin}, ${box.ymin})-(${box.xmax}, ${box.ymax})` : ''),
  },
]

function resultText(result: ModelResult | undefined, json: unknown): string {
  if (result?.type === 'text') return `${result.text.split('\n').map(plain).join('\n')}\n`
  if (result?.type === 'scores')
    return result.rows.length ? table(scoreColumns, result.rows) : 'Nothing found.\n'
  return `${JSON.stringify(result?.type === 'vector' ? result.values : json)}\n`
}
