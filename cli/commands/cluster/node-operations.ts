import { type Command, Option } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import { type LoadPoint, LoadSpan, type Node } from '../../../contract/cluster/nodes.ts'
import type { Constraint } from '../../../contract/workload/scheduling.ts'
import { isFinal, runStates } from '../../../contract/workload/states.ts'
import { UsageError, Exit, exitCode } from '../../failure.ts'
import { confirmDownHint } from '../../output/describe.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { localTime } from '../../output/time.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { durationOption, graceOption } from '../options.ts'
import { nameOption } from '../schema-options.ts'
import { listAll } from '../pages.ts'
import { checkDataSafety } from '../../output/replication.ts'
import type { Terminal } from '../../terminal.ts'

/** Adds `node load`. */
export function loadVerb(node: Command, tool: Tool): void {
  const percent = (value: number | null) => (value === null ? '-' : `${Math.round(value)}%`)
  const columns: Column<LoadPoint>[] = [
    { title: 'TIME', cell: ([at]) => localTime(at * 1000) },
    { title: 'CPU', cell: ([, cpu]) => percent(cpu) },
    { title: 'MEMORY', cell: ([, , memory]) => percent(memory) },
    { title: 'GPUS', cell: ([, , , gpus]) => percent(gpus) },
  ]
  verb(
    node,
    'load <name>',
    "Show the history of a node's CPU, memory and GPU load\n\nThe JSON output also has each GPU's load and each disk's free space.",
  )
    .addOption(new Option('--span <time>', 'Period to show').choices(LoadSpan.options).default('1h'))
    .action((name: string, { span, ...options }: CommonOptions & { span: LoadSpan }) =>
      connected(tool, options, async ({ client }) => {
        const load = await client.call('nodes.load', { params: { node: name }, query: { span } })
        print(tool.terminal, options.output, load, () => table(columns, load.points))
        if (load.save_error)
          tool.terminal.err(`The newest points are not saved yet: ${plain(load.save_error)}\n`)
      }),
    )
}

/** Adds the node maintenance commands, such as `cordon`, `drain`, `rename` and `confirm-down`. */
export function nodeOperationVerbs(node: Command, tool: Tool): void {
  cordonVerbs(node, tool)
  drainVerbs(node, tool)
  nameVerbs(node, tool)
  verb(
    node,
    'promote <name>',
    'Move the role of the only voter to this node\n\nIn a cluster of two nodes, run this before you reboot the voter. The role stays on the new node.',
  ).action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const done = await client.call('nodes.promote', { params: { node: name } })
      const { members, voters } = await client.call('cluster.get', {})
      print(
        tool.terminal,
        options.output,
        done,
        () => `${plain(done.name)} is ${voters > 1 ? `one of ${voters} voters` : 'the only voter'}\n`,
      )
      const other = members.find((member) => member.node !== done.id && !member.tie_breaker)
      if (voters === 1 && other) await checkDataSafety(tool.terminal, client, other.node, 'power off')
    }),
  )
  verb(node, 'confirm-down <name>', 'Mark an unreachable node as down and retry or fail its tasks')
    .addHelpText(
      'after',
      '\nUse this only if you are sure that the node is powered off. Otherwise its tasks\ncould run twice. Tasks that can be retried are restarted, and the others fail.\nThe cluster records who confirmed it.',
    )
    .action((name: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const done = await client.call('nodes.confirm_down', { params: { node: name } })
        print(tool.terminal, options.output, done, () => `${plain(done.name)} marked as down\n`)
      }),
    )
}

function cordonVerbs(node: Command, tool: Tool): void {
  verb(node, 'cordon <name>', 'Mark a node as unschedulable\n\nRunning tasks are not affected.')
    .option('--reason <text>', 'Reason to show to other users')
    .action((name: string, { reason = '', ...options }: CommonOptions & { reason?: string }) =>
      connected(tool, options, async ({ client }) => {
        const done = await client.call('nodes.cordon', { params: { node: name }, body: { reason } })
        const drain = done.cordon?.drain ? ' (still draining; cancel with `submarine node uncordon`)' : ''
        print(tool.terminal, options.output, done, () => `${plain(done.name)} cordoned${drain}\n`)
      }),
    )
  verb(node, 'uncordon <name>', 'Mark a node as schedulable, and cancel any drain').action(
    (name: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const done = await client.call('nodes.uncordon', { params: { node: name } })
        print(tool.terminal, options.output, done, () => `${plain(done.name)} uncordoned\n`)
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
        'Time to let running tasks finish, such as 2h (default: stop them now)',
        durationOption,
      )
      .option(
        '--grace <duration>',
        "Time between SIGTERM and SIGKILL, such as 30s (default: each task's grace period)",
        graceOption,
      )
      .option('--reason <text>', 'Reason to show to other users')
  drainOptions(
    verb(
      node,
      'drain <name>',
      'Drain a node for maintenance\n\nCordons the node. Tasks that are still running at the deadline are stopped and requeued.',
    ),
  )
    .option('--power-off', "Hand over the node's data and its vote; exit with 1 while that is not safe")
    .action((name: string, options: DrainOptions) =>
      connected(tool, options, async ({ client }) => {
        const request = { ...body(options), power_off: options.powerOff ?? false }
        const done = await client.call('nodes.drain', { params: { node: name }, body: request })
        print(tool.terminal, options.output, done, () => `${drainText(done)}\n`)
        if (done.tasks && done.liveness === 'unreachable')
          tool.terminal.err(`warning: The node is unreachable. ${confirmDownHint(done.name)}\n`)
        if (!request.power_off) return
        const isSafe = await checkDataSafety(tool.terminal, client, done.id, 'power off')
        const keepsQuorum = done.role !== 'voter' || (await checkQuorum(tool.terminal, client, done.id))
        if (done.tasks)
          tool.terminal.err(
            `warning: Not safe to power off: the node still has ${counted(done.tasks, 'task')}. Wait for the node.drained event, then repeat this command.\n`,
          )
        if (done.tasks || !isSafe || !keepsQuorum) throw new Exit(exitCode.failure)
      }),
    )
  drainOptions(
    verb(
      node,
      'reboot-notice <name>',
      'Drain a node for a reboot, and uncordon it afterwards\n\nThis command does not reboot the node. Reboot it yourself once it is drained.',
    ),
  ).action((name: string, options: DrainOptions) =>
    connected(tool, options, async ({ client }) => {
      const done = await client.call('nodes.reboot_notice', { params: { node: name }, body: body(options) })
      print(tool.terminal, options.output, done, () => `${drainText(done)}\n`)
    }),
  )
}

/** Returns whether the cluster can work without a voter. Warns if no learner can replace it. */
async function checkQuorum(terminal: Terminal, client: Client, voter: string): Promise<boolean> {
  const { members, may_fail } = await client.call('cluster.get', {})
  if (members.some(({ node, role }) => node === voter && role === 'learner')) return true
  const isDown = members.some(({ node, reachable }) => node === voter && reachable === false)
  const spare = isDown ? may_fail : may_fail - 1
  if (members.some(({ role, reachable }) => role === 'learner' && reachable !== false)) {
    if (spare < 0)
      terminal.err(
        'warning: Not safe to power off: the node has not handed over its vote yet. Repeat this command in a few seconds.\n',
      )
    return spare >= 0
  }
  const then = spare < 0 ? 'cannot accept changes' : `tolerates ${counted(spare, 'more node failure')}`
  terminal.err(
    `warning: No other node can take over as voter. While this node is off, the cluster ${then}.\n`,
  )
  return spare >= 0
}

const drainText = ({ name, tasks, cordon }: Node) =>
  tasks === 0
    ? `${plain(name)} drained${cordon?.drain?.reboot ? '. Reboot it now. It is uncordoned when it comes back.' : ''}`
    : `${plain(name)} is draining (${counted(tasks, 'task')} left). Tasks still running ${cordon?.drain ? `at ${localTime(cordon.drain.deadline)}` : 'now'} will be stopped. The node.drained event reports completion.`

/** Queues and unfinished experiments that name a node in a constraint. */
async function constrainedBy(client: Client, node: string): Promise<string[]> {
  const names = (constraints: readonly Constraint[] = []) =>
    constraints.some(({ attribute, values }) => attribute === 'node' && values.includes(node))
  const queues = await listAll(client, 'queues.list')
  const found = queues.items
    .filter(({ constraints }) => names(constraints))
    .map(({ name }) => `queue ${name}`)
  for (const state of runStates.filter((one) => !isFinal(one))) {
    const { items } = await listAll(client, 'experiments.list', {}, { state })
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
  verb(node, 'rename <name>', 'Rename a node (its ID does not change)')
    .argument('<new-name>', 'New name', nameOption)
    .action((name: string, to: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const body = { name: to }
        const before = await client.call('nodes.get', { params: { node: name } })
        const done = await client.call('nodes.edit', { params: { node: before.id }, body })
        print(tool.terminal, options.output, done, () => `${done.id} renamed to ${plain(done.name)}\n`)
        const left = done.name === before.name ? [] : await constrainedBy(client, before.name)
        if (left.length)
          tool.terminal.err(
            `warning: Constraints still refer to the old name ${plain(before.name)} in: ${plain(left.join(', '))}\n`,
          )
      }),
    )
  verb(node, 'label <name> <labels...>', 'Set or remove node labels').action(
    (name: string, given: string[], options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const labels = Object.fromEntries(given.map(labelOf))
        const done = await client.call('nodes.edit', { params: { node: name }, body: { labels } })
        const now = Object.entries(done.labels ?? {}).map(([key, value]) => `${key}=${value}`)
        print(tool.terminal, options.output, done, () => `${plain(now.join(' ')) || 'No labels'}\n`)
      }),
  )
}

function labelOf(text: string): [string, string | null] {
  const at = text.indexOf('=')
  if (at < 1) throw new UsageError(`Invalid label "${text}": expected KEY=VALUE, or KEY= to remove it.`)
  return [text.slice(0, at), text.slice(at + 1) || null]
}
