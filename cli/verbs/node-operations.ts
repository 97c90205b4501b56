import { type Command, Option } from 'commander'
import type { Client } from '../../contract/api/client.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { type LoadPoint, LoadSpan, type Node } from '../../contract/cluster/nodes.ts'
import type { Constraint } from '../../contract/workload/scheduling.ts'
import { isFinal, runStates } from '../../contract/workload/states.ts'
import { UsageError } from '../failure.ts'
import { ifDown } from '../output/describe.ts'
import { print } from '../output/print.ts'
import { type Column, plain, table } from '../output/table.ts'
import { localTime } from '../output/time.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import { durationOption, graceOption, nameOption } from './options.ts'
import { collect } from './pages.ts'

/** How busy a host was. */
export function loadVerb(node: Command, tool: Tool): void {
  const percent = (value: number | null) => (value === null ? '-' : `${Math.round(value)}%`)
  const columns: Column<LoadPoint>[] = [
    { title: 'TIME', cell: ([at]) => localTime(at * 1000) },
    { title: 'CPU', cell: ([, cpu]) => percent(cpu) },
    { title: 'MEMORY', cell: ([, , memory]) => percent(memory) },
    { title: 'GPUS', cell: ([, , , gpus]) => percent(gpus) },
  ]
  verb(node, 'load <name>', 'how busy it was, as far as its agent remembers')
    .addOption(new Option('--span <time>', 'how far back').choices(LoadSpan.options).default('1h'))
    .action((name: string, { span, ...options }: CommonOptions & { span: LoadSpan }) =>
      connected(tool, options, async ({ client }) => {
        const load = await client.call('nodes.load', { params: { node: name }, query: { span } })
        print(tool.terminal, options.output, load, () => table(columns, load.points))
      }),
    )
}

/** What an admin does with a host. */
export function nodeOperationVerbs(node: Command, tool: Tool): void {
  cordonVerbs(node, tool)
  drainVerbs(node, tool)
  nameVerbs(node, tool)
  verb(
    node,
    'confirm-down <name>',
    'vouch that a silent host does not run: what is on hold there is released',
  )
    .addHelpText(
      'after',
      '\nOnly when you know that the host is off: what it still runs would run twice. What may be tried again is,\nthe rest fails. The cluster keeps who said so.',
    )
    .action((name: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const done = await client.call('nodes.confirm_down', { params: { node: name } })
        print(tool.terminal, options.output, done, () => `${plain(done.name)} counts as down\n`)
      }),
    )
}

function cordonVerbs(node: Command, tool: Tool): void {
  verb(node, 'cordon <name>', 'it takes nothing new; what runs goes on')
    .option('--reason <text>', 'for the people who wonder')
    .action((name: string, { reason = '', ...options }: CommonOptions & { reason?: string }) =>
      connected(tool, options, async ({ client }) => {
        const done = await client.call('nodes.cordon', { params: { node: name }, body: { reason } })
        const drain = done.cordon?.drain
          ? '; its drain goes on, until `submarine node uncordon` calls it off'
          : ''
        print(tool.terminal, options.output, done, () => `${plain(done.name)} takes nothing new${drain}\n`)
      }),
    )
  verb(node, 'uncordon <name>', 'it takes new work again').action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const done = await client.call('nodes.uncordon', { params: { node: name } })
      print(tool.terminal, options.output, done, () => `${plain(done.name)} takes new work\n`)
    }),
  )
}

interface DrainOptions extends CommonOptions {
  reason?: string
  deadline?: number
  grace?: number
  powerOff?: boolean
}

function drainVerbs(node: Command, tool: Tool): void {
  const body = ({ reason = '', deadline = 0, grace }: DrainOptions) => ({
    reason,
    deadline_seconds: deadline,
    ...(grace === undefined ? {} : { grace_seconds: grace }),
  })
  const drainOptions = (command: Command) =>
    command
      .option(
        '--deadline <duration>',
        'so long what runs may go on; default: it is stopped now',
        durationOption,
      )
      .option('--grace <duration>', 'from SIGTERM to SIGKILL; default: each task’s own', graceOption)
      .option('--reason <text>', 'for the people who wonder')
  drainOptions(verb(node, 'drain <name>', 'empty it: what is stopped waits for another place'))
    .option('--power-off', 'it will be switched off: its vote and leadership go to others')
    .action((name: string, options: DrainOptions) =>
      connected(tool, options, async ({ client }) => {
        const request = { ...body(options), power_off: options.powerOff ?? false }
        const done = await client.call('nodes.drain', { params: { node: name }, body: request })
        print(tool.terminal, options.output, done, () => `${emptied(done)}\n`)
        if (done.tasks && done.liveness === 'unreachable')
          tool.terminal.err(`warning: it is unreachable. ${ifDown(done.name)}\n`)
        if (request.power_off && done.role === 'voter') tool.terminal.err(await keepsItsVote(client))
      }),
    )
  drainOptions(
    verb(
      node,
      'reboot-notice <name>',
      'it will be restarted: emptied until then, in use again when it is back',
    ),
  ).action((name: string, options: DrainOptions) =>
    connected(tool, options, async ({ client }) => {
      const done = await client.call('nodes.reboot_notice', { params: { node: name }, body: body(options) })
      print(tool.terminal, options.output, done, () => `${emptied(done)}\n`)
    }),
  )
}

async function keepsItsVote(client: Client): Promise<string> {
  const { members, may_fail } = await client.call('cluster.get', {})
  if (members.some(({ role, reachable }) => role === 'learner' && reachable !== false)) return ''
  const then = may_fail
    ? `while it is off, ${counted(may_fail - 1, 'further voter')} may fail`
    : 'while it is off, the cluster takes no changes'
  return `warning: no host is there to take its vote: ${then}\n`
}

const emptied = ({ name, tasks, cordon }: Node) =>
  tasks === 0
    ? `${plain(name)} is empty${cordon?.drain?.reboot ? ': restart it now, and it takes work again when it is back' : ''}`
    : `${plain(name)} takes nothing new; tasks there: ${tasks}. What still runs ${cordon?.drain ? `at ${localTime(cordon.drain.deadline)}` : 'now'} is stopped. The event node.drained tells when it is empty.`

/** Queues and unfinished experiments that name a node in a constraint. */
async function constrainedBy(client: Client, node: string): Promise<string[]> {
  const names = (constraints: readonly Constraint[] = []) =>
    constraints.some(({ attribute, values }) => attribute === 'node' && values.includes(node))
  const queues = await collect((query) => client.call('queues.list', { query }))
  const found = queues.items
    .filter(({ constraints }) => names(constraints))
    .map(({ name }) => `queue ${name}`)
  for (const state of runStates.filter((one) => !isFinal(one))) {
    const { items } = await collect((query) =>
      client.call('experiments.list', { query: { ...query, state } }),
    )
    for (const { id } of items) {
      // It may have been deleted since it was listed.
      const whole = await client
        .call('experiments.get', { params: { experiment: id } })
        .catch(() => undefined)
      if (names(whole?.spec.constraints)) found.push(id)
    }
  }
  return found
}

function nameVerbs(node: Command, tool: Tool): void {
  verb(node, 'rename <name> <new-name>', 'give it another name; its id stays').action(
    (name: string, to: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const body = { name: newName(to) }
        const before = await client.call('nodes.get', { params: { node: name } })
        const done = await client.call('nodes.edit', { params: { node: before.id }, body })
        print(tool.terminal, options.output, done, () => `${done.id} is named ${plain(done.name)}\n`)
        const left = done.name === before.name ? [] : await constrainedBy(client, before.name)
        if (left.length)
          tool.terminal.err(
            `warning: these have ${plain(before.name)} in a constraint, which no longer means this node: ${plain(left.join(', '))}\n`,
          )
      }),
  )
  verb(node, 'label <name> <labels...>', 'KEY=VALUE sets a label, KEY= takes it away').action(
    (name: string, given: string[], options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const labels = Object.fromEntries(given.map(labelOf))
        const done = await client.call('nodes.edit', { params: { node: name }, body: { labels } })
        const now = Object.entries(done.labels ?? {}).map(([key, value]) => `${key}=${value}`)
        print(tool.terminal, options.output, done, () => `${plain(now.join(' ')) || 'no labels'}\n`)
      }),
  )
}

/** An argument, so commander says nothing of it by itself. */
function newName(text: string): string {
  try {
    return nameOption(text)
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error)
    throw new UsageError(`the new name ${JSON.stringify(text)}: ${why}`)
  }
}

function labelOf(text: string): [string, string | null] {
  const at = text.indexOf('=')
  if (at < 1) throw new UsageError(`expected KEY=VALUE, or KEY= to take it away, not ${text}`)
  return [text.slice(0, at), text.slice(at + 1) || null]
}
