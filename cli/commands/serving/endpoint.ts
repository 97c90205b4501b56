import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
import type { Connection } from '../../connection/open.ts'
import { Exit, exitCode, UsageError } from '../../failure.ts'
import { endpointDetails, replicaCount } from '../../output/endpoint.ts'
import { print } from '../../output/print.ts'
import { plain } from '../../output/table.ts'
import { callOptions } from '../../serving/call.ts'
import { exampleAccess } from '../../serving/gateway.ts'
import { printReplicaLog } from '../../serving/logs.ts'
import { awaitRollout } from '../../serving/rollout.ts'
import { isActive } from '../../serving/replicas.ts'
import { settingOptions, settingsOf } from '../../serving/settings.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { orInterrupt } from '../experiments/follow.ts'
import { integerOption } from '../options.ts'
import type { KindCommand } from '../kind-command.ts'

type Show = (endpoint: Endpoint, options: CommonOptions) => void
type Change = (client: Client, params: { endpoint: string }, command: Command) => Promise<Endpoint>

const nameArgument = ['<name>', 'Name of the endpoint (NAME or OWNER/NAME)'] as const
const endpointVerb = (group: Command, name: string, summary: string) =>
  verb(group, name, summary).argument(...nameArgument)

export const endpointCommand: KindCommand<'endpoint'> = {
  summary:
    'Manage endpoints (served models), API keys and runtimes\n\nTo create or update one, use `submarine serve`.',
  columns: [
    { title: 'STATE', cell: ({ state }) => state },
    { title: 'READY', cell: replicaCount },
    { title: 'MODEL', cell: ({ model }) => plain(model ?? '-') },
    { title: 'REVISION', cell: ({ revision }) => String(revision) },
  ],
  omitted: ['VERSION', 'USED BY'],
  addVerbs(group, tool, show) {
    readVerb(group, 'get', 'Show an endpoint with its revisions, its replicas and example code')
      .argument(...nameArgument)
      .action((ref: string, options: CommonOptions) =>
        connected(tool, options, async (connection) => {
          const request = { params: { endpoint: ref }, query: consistencyOf(options) }
          const endpoint = await connection.client.call('endpoints.get', request)
          const text = options.output === 'table' ? await detailsOf(tool, connection, endpoint) : ''
          print(tool.terminal, options.output, endpoint, () => text)
        }),
      )
    callOptions(endpointVerb(group, 'call', 'Send a request to an endpoint, and print the response'), tool)
    logsVerb(group, tool)
    changeVerbs(group, tool, show)
  },
}

async function detailsOf({ terminal }: Tool, connection: Connection, endpoint: Endpoint): Promise<string> {
  const params = { endpoint: endpoint.id }
  const stats = connection.client.call('endpoints.stats', { params }).catch(() => undefined)
  return endpointDetails(endpoint, await exampleAccess(terminal, connection), await stats)
}

function changeVerbs(group: Command, tool: Tool, show: Show): void {
  const add = (name: string, summary: string, waits: boolean, change: Change) => {
    const command = endpointVerb(group, name, summary)
    if (waits) command.option('-d, --detach', 'Exit without waiting for the replicas')
    return command.action((endpoint: string) => {
      const options = command.opts<CommonOptions & { detach?: boolean }>()
      const wait = waits && !options.detach
      return connected(tool, { ...options, wait }, async (connection) => {
        const changed = await change(connection.client, { endpoint }, command)
        show(wait ? await awaitRollout(tool.terminal, connection, changed) : changed, options)
      })
    })
  }
  const edit =
    (bodyOf: (command: Command) => object): Change =>
    (client, params, command) => {
      const body = bodyOf(command)
      if (Object.keys(body).length) return client.call('endpoints.edit', { params, body })
      throw new UsageError('Nothing to change.', 'Use --replicas, --min-replicas or another option.')
    }
  const percent = edit(({ processedArgs }) => ({ canary_percent: Number(processedArgs[1] ?? 100) }))
  settingOptions(add('scale', 'Change the number of replicas and the timers', false, edit(settingsOf)))
  add('canary', 'Change the share of requests that the new revision gets', true, percent).argument(
    '<percent>',
    'Share in percent',
    integerOption(1, 100),
  )
  add('promote', 'Send all requests to the new revision, and stop the old one', true, percent)
  add('rollback', 'Return to an earlier revision', true, (client, params, command) =>
    client.call('endpoints.rollback', { params, body: { revision: command.opts<{ to?: number }>().to } }),
  ).option('--to <revision>', 'Revision number (default: the one that served before)', integerOption(1, 1e9))
  add('restart', 'Replace the replicas with a rolling update', true, (client, params) =>
    client.call('endpoints.restart', { params }),
  )
  const stopped = (value: boolean) => edit(() => ({ stopped: value }))
  add('stop', 'Stop all replicas; requests do not wake the endpoint', false, stopped(true))
  add('start', 'Start a stopped endpoint', true, stopped(false))
}

function logsVerb(group: Command, tool: Tool): void {
  const { terminal } = tool
  type LogOptions = CommonOptions & { follow?: boolean; tail?: number }
  const printLogs = async (
    connection: Connection,
    endpoint: string,
    options: LogOptions,
    signal: AbortSignal,
  ) => {
    const { follow = false, tail, output } = options
    const logs = new Map<string, Promise<boolean>>()
    do {
      const { replicas } = await connection.client.call('endpoints.get', { params: { endpoint }, signal })
      // The newest failed replica explains why an update or a start failed.
      const failed = replicas.find(({ state }) => state === 'failed')
      const shown = replicas.filter((one, at) => isActive(one) || at === 0 || one === failed)
      for (const { id } of shown.toReversed().filter(({ id }) => !logs.has(id))) {
        const prefix = follow || shown.length > 1 ? `${id} | ` : ''
        logs.set(id, printReplicaLog(terminal, connection, id, { follow, tail, output, signal }, prefix))
        if (!follow) await logs.get(id)
      }
    } while (follow && (await sleep(1000, true, { signal })))
    if (logs.size === 0) terminal.err(`Endpoint ${plain(endpoint)} has no replicas.\n`)
    if ((await Promise.all(logs.values())).includes(false)) throw new Exit(exitCode.failure)
  }
  endpointVerb(group, 'logs', "Show the logs of an endpoint's replicas")
    .option('-f, --follow', 'Stream the logs, including those of new replicas')
    .option('--tail <n>', 'Number of lines to show from the end of each log', integerOption(0, 100_000))
    .action((endpoint: string, options: LogOptions) =>
      connected(tool, options, (connection) =>
        orInterrupt((signal) => printLogs(connection, endpoint, options, signal), ''),
      ),
    )
}
