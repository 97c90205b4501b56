import { type Command, InvalidArgumentError } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { parseDuration } from '../../../contract/grammar/duration.ts'
import type { Reservation } from '../../../contract/workload/scheduling.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import { localTime } from '../../output/time.ts'
import { type CommonOptions, connected, readVerb, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { durationOption, repeated, integerOption } from '../options.ts'
import { deleteVerb } from '../standard.ts'
import { listAll } from '../pages.ts'

interface ReserveOptions extends CommonOptions {
  for: string[]
  node: string[]
  gpu?: number
  from?: string
  to?: string
  duration?: number
  overRunning?: boolean
}

const timeOption = (text: string): string => {
  const span = /^\+/.test(text) ? parseDuration(text.slice(1)) : undefined
  if (typeof span === 'object') throw new InvalidArgumentError(span.error + '.')
  if (span !== undefined) return new Date(Date.now() + span * 1000).toISOString()
  // A date or time without a zone is in the local time zone.
  const isDay = /^\d{4}-\d\d-\d\d$/.test(text)
  const at = /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(isDay ? `${text}T00:00` : text) : NaN
  if (Number.isNaN(at))
    throw new InvalidArgumentError('expected a time such as 2026-01-31T12:00:00Z, or +2h from now.')
  // `Date` accepts February 30, and reads it as March 2.
  const day = text.slice(0, 10)
  if (new Date(day).getUTCDate() !== Number(day.slice(8)))
    throw new InvalidArgumentError(`${day} is not a valid date.`)
  return new Date(at).toISOString()
}

export function reservationVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const reservation = parent.command('reservation').description('Manage node and GPU reservations')
  readVerb(reservation, 'list', 'List reservations, earliest first').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const page = await listAll(client, 'reservations.list', options)
      const names = await namesOfNodes(client, options)
      print(terminal, options.output, page, () => reservationTable(page.items, names))
    }),
  )
  verb(reservation, 'create <name>', 'Reserve nodes or GPUs for users or teams')
    .requiredOption(
      '--for <subject>',
      'User or team to reserve for, as user:NAME or team:NAME (repeatable)',
      repeated,
    )
    .requiredOption('--node <name>', 'Name or ID of a node to reserve (repeatable)', repeated)
    .option(
      '--gpu <n>',
      'Number of GPUs to reserve on each node (default: the whole node)',
      integerOption(1, 64),
    )
    .option('--from <time>', 'Start time, such as 2026-01-31T08:00:00Z or +2h (default: now)', timeOption)
    .option('--to <time>', 'End time, in the same format as --from', timeOption)
    .option(
      '--duration <duration>',
      'Length of the reservation, such as 8h (instead of --to)',
      durationOption,
    )
    .option(
      '--over-running',
      "Reserve even if other users' tasks may still be running at the start; those without a time limit are then preempted",
    )
    .addHelpText(
      'after',
      '\nExample:\n  submarine cluster reservation create demo --for team:vision --node gpu-1 --duration 8h',
    )
    .action((name: string, options: ReserveOptions) =>
      connected(tool, options, async ({ client }) => {
        const done = await client.call('reservations.create', {
          body: reservationOf(name, options),
        })
        const names = await namesOfNodes(client, options)
        print(terminal, options.output, done, () => reservationTable([done], names))
      }),
    )
  deleteVerb(reservation, tool, {
    names: 'Names or IDs of the reservations',
    remove: (client, name) => client.call('reservations.delete', { params: { reservation: name } }),
  })
  describeArguments(reservation, { name: 'Reservation name' })
}

async function namesOfNodes(client: Client, options: CommonOptions): Promise<ReadonlyMap<string, string>> {
  const nodes = await listAll(client, 'nodes.list', options)
  return new Map(nodes.items.map(({ id, name }) => [id, name]))
}

function reservationOf(name: string, options: ReserveOptions) {
  const { from, to, duration, gpu: gpus, node: nodes, for: holders, overRunning = false } = options
  if ((to === undefined) === (duration === undefined))
    throw new UsageError(
      'Exactly one of --to and --duration is required.',
      'Specify when the reservation ends.',
    )
  const begin = from === undefined ? Date.now() : Date.parse(from)
  const ends_at = to ?? new Date(begin + (duration ?? 0) * 1000).toISOString()
  if (Date.parse(ends_at) <= Date.now())
    throw new UsageError(
      `The end time ${localTime(ends_at)} is in the past.`,
      'Use a later --to or a longer --duration.',
    )
  return { name, holders, nodes, gpus, starts_at: from, ends_at, over_running: overRunning }
}

const reservationTable = (rows: readonly Reservation[], names: ReadonlyMap<string, string>) =>
  table<Reservation>(
    [
      { title: 'NAME', cell: (r) => r.name },
      { title: 'ID', cell: (r) => r.id },
      { title: 'FOR', cell: (r) => plain(r.holders.join(', ')) },
      { title: 'NODES', cell: (r) => plain(r.nodes.map((node) => names.get(node) ?? node).join(', ')) },
      { title: 'GPUS', cell: (r) => (r.gpus === null ? 'whole node' : `${r.gpus} per node`) },
      { title: 'START', cell: (r) => localTime(r.starts_at) },
      { title: 'END', cell: (r) => localTime(r.ends_at) },
    ],
    rows,
  )
