import { counted, formatUtc, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { fieldError, type Invalid, invalid } from '../../../contract/messages/validation.ts'
import type { CommandOf } from '../commands.ts'
import type { NodeRow, ReservationRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { workloadOf } from '../workloads/queries.ts'
import { occupantsOf } from './allocations.ts'
import { endsBy, isHolder, overlaps, reservationsOf } from './reserved.ts'

/** How long a reservation stays visible after it has ended. */
const keepMs = 30 * 24 * 3600_000

export function create(
  tx: Transaction,
  { type: _type, over_running, ...requested }: CommandOf<'reservation.create'>,
): void {
  const { id, name, nodes, holders } = requested
  const starts_at = instant(requested.starts_at, '/starts_at')
  const ends_at = instant(requested.ends_at, '/ends_at')
  if (tx.get('reservations', id)) throw new ProblemError('conflict', `The ID ${id} already exists.`)
  if (starts_at >= ends_at) throw refusal('/ends_at', invalid('afterStart'))
  if (ends_at <= tx.at) throw refusal('/ends_at', invalid('future'))
  if (!nodes.length || new Set(nodes).size !== nodes.length)
    throw refusal('/nodes', 'expected at least one node, without duplicates')
  if (!holders.length) throw refusal('/holders', 'expected user:NAME or team:NAME')
  const cutoff = new Date(Date.parse(tx.at) - keepMs).toISOString()
  for (const [key, row] of tx.state.reservations) if (row.ends_at < cutoff) tx.delete('reservations', key)
  const row = { ...requested, starts_at, ends_at, created_by: tx.actor, resource_version: tx.index }
  for (const node of nodes) checkNode(tx, tx.getOrThrow('nodes', node, 'node'), row, over_running)
  tx.put('reservations', id, row)
  const names = nodes.map((node) => tx.get('nodes', node)?.name ?? node)
  tx.record(
    'reservation.created',
    { kind: 'reservation', id },
    { who: tx.who, name, gpus: row.gpus, nodes: names, holders, from: starts_at, to: ends_at },
  )
}

const during = ({ starts_at, ends_at }: ReservationRow) =>
  `from ${formatUtc(starts_at)} to ${formatUtc(ends_at)}`

/** Throws ProblemError `conflict` if the reservation collides with another one or with other users' tasks. */
function checkNode(tx: Transaction, node: NodeRow, row: ReservationRow, overRunning: boolean): void {
  const all = node.gpus.length
  if (row.gpus !== null && row.gpus > all)
    throw new ProblemError('conflict', `${node.name} has only ${counted(all, 'GPU')}, not ${row.gpus}.`, {
      hint: 'Reserve fewer GPUs per node, or omit the number to reserve whole nodes.',
    })
  const same = reservationsOf(tx.state).filter(
    (other) => other.nodes.includes(node.id) && overlaps(other, row),
  )
  const whole = same.find((other) => other.gpus === null || row.gpus === null)
  const sum = same.reduce((gpus, other) => gpus + (other.gpus ?? all), row.gpus ?? all)
  const first = whole ?? same[0]
  if (first && (whole || sum > all))
    throw new ProblemError('conflict', `${node.name} is already reserved (${first.name}) ${during(first)}.`, {
      hint: 'Choose another time or other nodes, or delete that reservation first. See `submarine cluster reservation list`.',
    })
  if (overRunning) return
  const at = Math.max(Date.parse(row.starts_at), Date.parse(tx.at))
  const staying = occupantsOf(tx.state, node.id).filter((task) => {
    const workload = workloadOf(tx.state, task.workload)
    return workload && !isHolder(row, workload) && !endsBy(workload, task, at)
  })
  const gpus = new Set(staying.flatMap((task) => task.gpus)).size
  if (row.gpus === null ? staying.length === 0 : gpus + sum <= all) return
  const stays = workloadOf(tx.state, staying.map(({ workload }) => workload).toSorted()[0] ?? '')
  throw new ProblemError(
    'conflict',
    `${stays?.name} of ${stays?.owner} may still be running on ${node.name} when the reservation begins.`,
    {
      hint: 'Start the reservation later, drain the node, or use `--over-running`: jobs with a time limit then run until their limit, and others are requeued when the reservation begins.',
    },
  )
}

export function remove(tx: Transaction, { id }: CommandOf<'reservation.delete'>): void {
  const { name } = tx.getOrThrow('reservations', id, 'reservation')
  tx.delete('reservations', id)
  tx.event(
    'reservation.deleted',
    { kind: 'reservation', id },
    message('resource.deleted', { who: tx.who, kind: 'reservation', id: name }),
  )
}

/** Normalizes a timestamp, because timestamps are compared as strings. */
function instant(time: string, pointer: string): string {
  const at = Date.parse(time)
  if (Number.isNaN(at)) throw refusal(pointer, invalid('time'))
  return new Date(at).toISOString()
}

const refusal = (pointer: string, fault: Invalid | string) =>
  new ProblemError('invalid_request', undefined, { errors: [fieldError(pointer, fault)] })
