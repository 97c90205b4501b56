import { type Command, InvalidArgumentError, Option } from 'commander'
import type { Client } from '../../contract/api/client.ts'
import { formatConstraint, parseConstraint } from '../../contract/grammar/constraint.ts'
import { formatDuration, parseDuration } from '../../contract/grammar/duration.ts'
import type { QueueInput } from '../../contract/cluster/queues.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { priorityClasses, type PriorityClass, type Queue } from '../../contract/workload/scheduling.ts'
import { UsageError } from '../failure.ts'
import { print } from '../output/print.ts'
import { plain, table } from '../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../tool.ts'
import { type Bound, bound, boundOr, given, nothingToChange } from './change.ts'
import { repeated } from './options.ts'
import { collect } from './pages.ts'

const runtimeOption = boundOr(parseDuration)
const constraintOption = (text: string, before: string[] | undefined): string[] => {
  const read = parseConstraint(text)
  if ('error' in read) throw new InvalidArgumentError(read.error + '.')
  return repeated(text, before)
}

interface QueueOptions extends CommonOptions {
  priority?: PriorityClass
  maxPriority?: PriorityClass
  maxRuntime?: Bound
  defaultRuntime?: Bound
  constraint?: string[]
  constraints?: boolean
  open?: boolean
  close?: boolean
}

export function queueVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const queue = program.command('queue').description('queues: what they take, and how far')
  readVerb(queue, 'list', 'all queues').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const page = await allQueues(client, options)
      print(terminal, options.output, page, () => queueTable(page.items))
    }),
  )
  readVerb(queue, 'get <name>', 'one queue').action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const { items } = await allQueues(client, options)
      const found = items.find((one) => one.name === name)
      if (!found) throw new ProblemError('not_found', `there is no queue ${name}`)
      print(terminal, options.output, found, () => queueTable([found]))
    }),
  )
  verb(queue, 'set <name>', 'make a queue, or change what is given of one')
    .addOption(
      new Option('--priority <class>', 'class of what is submitted without one').choices(priorityClasses),
    )
    .addOption(new Option('--max-priority <class>', 'higher classes are refused').choices(priorityClasses))
    .option('--max-runtime <duration>', 'longer timeouts are refused, such as 12h; or none', runtimeOption)
    .option(
      '--default-runtime <duration>',
      'timeout of what is submitted without one; or none',
      runtimeOption,
    )
    .option(
      '--constraint <text>',
      'added to everything in it, such as "label.pool = batch"',
      constraintOption,
    )
    .option('--no-constraints', 'take the constraints away')
    .option('--open', 'it takes new work')
    .option('--close', 'it takes no new work; what is in it goes on')
    .action((name: string, options: QueueOptions) =>
      connected(tool, options, async ({ client }) => {
        const body = queueChange(options)
        if (!Object.keys(body).length) {
          const { items } = await allQueues(client, options)
          if (items.some((queue) => queue.name === name)) throw nothingToChange()
        }
        const done = await client.call('queues.put', { params: { queue: name }, body })
        print(terminal, options.output, done, () => queueTable([done]))
      }),
    )
  verb(queue, 'delete <name>', 'delete a queue in which nothing waits or runs').action(
    (name: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        await client.call('queues.delete', { params: { queue: name } })
        print(terminal, options.output, { name, deleted: true }, () => `queue ${plain(name)} deleted\n`)
      }),
  )
}

const allQueues = (client: Client, options: CommonOptions) =>
  collect((query) => client.call('queues.list', { query: { ...query, ...consistencyOf(options) } }))

function queueChange(options: QueueOptions): QueueInput {
  const { priority, maxPriority, maxRuntime, defaultRuntime, constraint, open, close } = options
  if (open && close) throw new UsageError('--open and --close exclude each other')
  return given({
    priority,
    max_priority: maxPriority,
    max_runtime: bound(maxRuntime),
    default_runtime: bound(defaultRuntime),
    constraints: options.constraints === false ? [] : constraint,
    open: close ? false : open,
  })
}

const runtime = (seconds: number | null) => (seconds === null ? '-' : formatDuration(seconds))

const queueTable = (queues: readonly Queue[]) =>
  table<Queue>(
    [
      { title: 'NAME', cell: (q) => q.name },
      { title: 'TAKES NEW', cell: (q) => (q.open ? 'yes' : 'no') },
      { title: 'WAITING', cell: (q) => String(q.waiting) },
      { title: 'RUNNING', cell: (q) => String(q.running) },
      { title: 'CLASS', cell: (q) => q.priority },
      { title: 'UP TO', cell: (q) => q.max_priority },
      { title: 'MAX RUNTIME', cell: (q) => runtime(q.max_runtime_seconds) },
      { title: 'DEFAULT RUNTIME', cell: (q) => runtime(q.default_runtime_seconds) },
      { title: 'CONSTRAINTS', cell: (q) => plain(q.constraints.map(formatConstraint).join('; ')) || '-' },
    ],
    queues,
  )
