import { type Command, Option } from 'commander'
import { formatBytes, parseSize } from '../../../contract/grammar/bytes.ts'
import { parseCpu } from '../../../contract/grammar/resources.ts'
import { formatConstraint, parseConstraint } from '../../../contract/grammar/constraint.ts'
import { formatDuration, parseDuration } from '../../../contract/grammar/duration.ts'
import type { QueueInput } from '../../../contract/cluster/queues.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { priorityClasses, type PriorityClass, type Queue } from '../../../contract/workload/scheduling.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import { type CommonOptions, connected, readVerb, type Tool, verb } from '../../tool.ts'
import { type Limit, limitOrNull, limitOption, definedFields, nothingToChange } from '../partial-update.ts'
import { describeArguments } from '../help/help.ts'
import { deleteVerb, listVerb } from '../standard.ts'
import { listAll } from '../pages.ts'
import { repeatedValid } from '../options.ts'

const runtimeOption = limitOption(parseDuration)
const constraintOption = repeatedValid(parseConstraint)

interface QueueOptions extends CommonOptions {
  priority?: PriorityClass
  maxPriority?: PriorityClass
  maxRuntime?: Limit
  defaultRuntime?: Limit
  defaultCpuPerGpu?: Limit
  defaultMemoryPerGpu?: Limit
  constraint?: string[]
  constraints?: boolean
  cluster?: string | false
  open?: boolean
  close?: boolean
}

export function queueVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const queue = parent.command('queue').description('Manage queues and their limits')
  listVerb(queue, tool, 'List queues', 'queues.list', (page) => queueTable(page.items))
  readVerb(queue, 'get <name>', 'Show a queue').action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const { items } = await listAll(client, 'queues.list', options)
      const found = items.find((one) => one.name === name)
      if (!found) throw new ProblemError('not_found', `Queue ${name} not found.`)
      print(terminal, options.output, found, () => queueTable([found]))
    }),
  )
  verb(queue, 'set <name>', 'Create or update a queue\n\nSettings that you do not specify stay unchanged.')
    .addOption(
      new Option('--priority <priority>', 'Default priority of experiments in the queue').choices(
        priorityClasses,
      ),
    )
    .addOption(new Option('--max-priority <priority>', 'Highest priority allowed').choices(priorityClasses))
    .option('--max-runtime <duration>', 'Longest time limit allowed, such as 12h, or "none"', runtimeOption)
    .option('--default-runtime <duration>', 'Default time limit, such as 4h, or "none"', runtimeOption)
    .option(
      '--default-cpu-per-gpu <cpus>',
      'CPUs per GPU for tasks without --cpu, or "none" for a share of the node',
      limitOption(parseCpu),
    )
    .option(
      '--default-memory-per-gpu <size>',
      'Memory per GPU for tasks without --memory, or "none" for a share of the node',
      limitOption(parseSize),
    )
    .option(
      '--constraint <text>',
      'Node constraint for every experiment in the queue, such as "label.pool = batch" (repeatable)',
      constraintOption,
    )
    .option('--no-constraints', 'Remove all constraints')
    .option('--cluster <name>', 'Compute cluster for work that names none')
    .option('--no-cluster', "Use each user's default compute cluster")
    .option('--open', 'Accept new experiments')
    .option('--close', 'Reject new experiments (pending and running ones are not affected)')
    .action((name: string, options: QueueOptions) =>
      connected(tool, options, async ({ client }) => {
        const body = queueChange(options)
        if (!Object.keys(body).length) {
          const { items } = await listAll(client, 'queues.list', options)
          if (items.some((queue) => queue.name === name)) throw nothingToChange()
        }
        const done = await client.call('queues.put', { params: { queue: name }, body })
        print(terminal, options.output, done, () => queueTable([done]))
      }),
    )
  deleteVerb(queue, tool, {
    names: 'Queues that have no pending or running experiments',
    remove: (client, name) => client.call('queues.delete', { params: { queue: name } }),
  })
  describeArguments(queue, { name: 'Queue name' })
}

function queueChange(options: QueueOptions): QueueInput {
  const { priority, maxPriority, maxRuntime, defaultRuntime, constraint, open, close } = options
  if (open && close) throw new UsageError('--open and --close cannot be used together.')
  return definedFields({
    priority,
    max_priority: maxPriority,
    max_runtime: limitOrNull(maxRuntime),
    default_runtime: limitOrNull(defaultRuntime),
    default_cpu_per_gpu: limitOrNull(options.defaultCpuPerGpu),
    default_memory_per_gpu: limitOrNull(options.defaultMemoryPerGpu),
    constraints: options.constraints === false ? [] : constraint,
    cluster: options.cluster === false ? null : options.cluster,
    open: close ? false : open,
  })
}

const runtime = (seconds: number | null) => (seconds === null ? '-' : formatDuration(seconds))

const perGpu = ({ default_cpu_per_gpu: cpu, default_memory_per_gpu: memory }: Queue) =>
  [cpu && `${cpu} CPU`, memory && formatBytes(memory)].filter(Boolean).join(', ')

const queueTable = (queues: readonly Queue[]) =>
  table<Queue>(
    [
      { title: 'NAME', cell: (q) => q.name },
      { title: 'OPEN', cell: (q) => (q.open ? 'yes' : 'no') },
      { title: 'PENDING', cell: (q) => String(q.waiting) },
      { title: 'RUNNING', cell: (q) => String(q.running) },
      { title: 'PRIORITY', cell: (q) => q.priority },
      { title: 'MAX PRIORITY', cell: (q) => q.max_priority },
      { title: 'MAX RUNTIME', cell: (q) => runtime(q.max_runtime_seconds) },
      { title: 'DEFAULT RUNTIME', cell: (q) => runtime(q.default_runtime_seconds) },
      ...(queues.some(perGpu) ? [{ title: 'PER GPU', cell: (q: Queue) => perGpu(q) || '-' }] : []),
      ...(queues.some((q) => q.cluster) ? [{ title: 'CLUSTER', cell: (q: Queue) => q.cluster ?? '-' }] : []),
      { title: 'CONSTRAINTS', cell: (q) => plain(q.constraints.map(formatConstraint).join('; ')) || '-' },
    ],
    queues,
  )
