import { holdsResources, ProblemError } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import type { State, TrackingBatchRow, TrackingRow, TrackingWrite } from '../state.ts'
import type { Transaction } from '../transaction.ts'

/** Writers must wait while the retained batches take more than this many bytes. */
export const maxBacklog = 48 << 20

const unused: TrackingRow = { last: 0, trimmed: 0, bytes: 0, usage: [], resource_version: 0 }
export const trackingOf = ({ tracking }: State): TrackingRow => tracking.get('self') ?? unused

/** Returns the retained batches after a log index, oldest first. */
export function batchesAfter(state: State, index: number): TrackingBatchRow[] {
  const batches = []
  const get = (at: number) => (at > index ? state.trackingBatches.get(String(at)) : undefined)
  for (let row = get(trackingOf(state).last); row; row = get(row.previous)) batches.push(row)
  return batches.reverse()
}

export function append(tx: Transaction, { writes, bytes }: CommandOf<'tracking.append'>): { index: number } {
  const head = trackingOf(tx.state)
  if (head.bytes > maxBacklog)
    throw new ProblemError('busy', 'Metrics arrive faster than the nodes can store them.')
  const batch = { previous: head.last, time: Date.parse(tx.at), bytes }
  tx.put('trackingBatches', String(tx.index), { ...batch, writes: writes.map((one) => fenced(tx, one)) })
  tx.put('tracking', 'self', { ...head, last: tx.index, bytes: head.bytes + bytes })
  return { index: tx.index }
}

function fenced(tx: Transaction, { sender, ...write }: TrackingWrite): TrackingWrite {
  if (!sender) return write
  const task = tx.get('tasks', sender.task)
  return task?.attempt === sender.attempt && holdsResources(task.state) ? write : { type: 'stale' }
}

export function trim(tx: Transaction, { index }: CommandOf<'tracking.trim'>): void {
  const head = { ...trackingOf(tx.state) }
  for (const batch of batchesAfter(tx.state, 0)) {
    if (batch.resource_version > index) break
    tx.delete('trackingBatches', String(batch.resource_version))
    head.trimmed = batch.resource_version
    head.bytes -= batch.bytes
  }
  tx.put('tracking', 'self', head)
}

export function setUsage(tx: Transaction, { usage }: CommandOf<'tracking.usage'>): void {
  tx.put('tracking', 'self', { ...trackingOf(tx.state), usage })
}
