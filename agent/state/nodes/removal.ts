import { holdsResources, ProblemError, type StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import { allModels, treesOfModel } from '../resources/models.ts'
import type { NodeRow, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { archiveOf } from '../workloads/archive.ts'
import { retireIfDone } from './ca.ts'
import { workloadFor } from '../tasks/gangs.ts'
import { forgetNode } from '../images/rules.ts'
import { waiveLeases } from '../tasks/leases.ts'
import { loseAllOn } from '../tasks/loss.ts'
import { reservationsOf } from '../scheduling/reserved.ts'
import { replaceVolumeNodes, volumeNeeding } from '../volumes/volume-use.ts'
import { serversOf } from '../tasks/servers.ts'
import { unsavedOf } from '../tasks/unsaved.ts'
import { moveUnsaved } from '../tasks/unsaved-rules.ts'

/** Removes a node permanently. The leader then removes its member from the Raft group. */
export function removeNode(tx: Transaction, { node: id, force }: CommandOf<'node.remove'>): void {
  const node = tx.getOrThrow('nodes', id, 'node')
  const others = tx.state.nodes.size > 1 ? ' that stores data' : ''
  if (!node.tie_breaker && serversOf(tx.state).size === 1)
    throw new ProblemError('conflict', `${node.name} is the only node of the cluster${others}.`, {
      hint: 'Add another node first. To delete the cluster, stop the agent and delete its data directory.',
    })
  const running = [...tx.state.tasks.values()].filter(
    (task) => task.node === id && task.runtime !== 'remote' && holdsResources(task.state),
  )
  if (!force) checkDispensable(tx, node, running)
  const reason: StoredReason = {
    code: 'node_removed',
    text: message('lost.node_removed', { who: tx.who, node: node.name }),
  }
  // Accounting needs the node's row to price its GPUs, so this comes before the deletion.
  loseAllOn(tx, id, reason)
  leaveReservations(tx, node)
  tx.delete('nodes', id)
  waiveLeases(tx)
  forgetNode(tx, id)
  moveUnsaved(tx, (one) => (one === id ? undefined : one))
  replaceVolumeNodes(tx, (one) => (tx.get('nodes', one) ? one : null), [node.name])
  tx.event(
    'node.removed',
    { kind: 'node', id },
    message('resource.removed', { who: tx.who, kind: 'node', id: node.name }),
  )
  retireIfDone(tx)
}

/** Removes a node from its reservations and records events. A host that rejoins gets a new node ID. */
function leaveReservations(tx: Transaction, { id, name }: NodeRow): void {
  for (const row of reservationsOf(tx.state)) {
    if (!row.nodes.includes(id) || row.ends_at <= tx.at) continue
    const nodes = row.nodes.filter((node) => node !== id)
    if (nodes.length) tx.put('reservations', row.id, { ...row, nodes })
    else tx.delete('reservations', row.id)
    const subject = { kind: 'reservation', id: row.id } as const
    tx.event(
      nodes.length ? 'reservation.shrunk' : 'reservation.deleted',
      subject,
      message(nodes.length ? 'reservation.shrunk' : 'reservation.emptied', { name: row.name, node: name }),
    )
  }
}

/** Throws ProblemError `conflict` if the node runs tasks, is reserved, or has the only replica of some data. */
function checkDispensable(tx: Transaction, { id, name }: NodeRow, running: readonly TaskRow[]): void {
  const isStopping = (task: TaskRow) => task.evict || workloadFor(tx, task).stop_requested
  const first = running.every(isStopping) ? 'Wait for them to finish stopping' : 'Stop them first'
  if (running.length)
    throw new ProblemError('conflict', `${name} is running ${tasks(running)}.`, {
      hint: `${first}. If the node is permanently gone, use --force to mark them as failed.`,
    })
  const reserved = reservationsOf(tx.state).find((row) => row.nodes.includes(id) && row.ends_at > tx.at)
  if (reserved)
    throw new ProblemError('conflict', `${name} is reserved (${reserved.name}) until ${reserved.ends_at}.`, {
      hint: 'Delete the reservation first, or use --force to remove the node from it.',
    })
  const unsaved = tx.rows('tasks').filter((task) => unsavedOf(task).some(({ node }) => node === id))
  if (unsaved.length)
    throw new ProblemError('conflict', `${name} holds unsaved files of ${tasks(unsaved)}.`, {
      hint: 'Save, download or delete them first: see `submarine experiment list --unsaved`. Use --force to give them up.',
    })
  const volume = volumeNeeding(tx.state, id)
  if (volume)
    throw new ProblemError('conflict', `${name} holds the only copy of files of the volume ${volume.id}.`, {
      hint: 'While its agent is running, they are synced to another node. Use --force to discard them.',
    })
  const isAlone = (stored: { readonly holders: readonly string[] } | null) =>
    !!stored?.holders.includes(id) &&
    stored.holders.every((holder) => holder === id || !tx.get('nodes', holder))
  if (allModels(tx.state).flatMap(treesOfModel).some(isAlone))
    throw new ProblemError('conflict', `${name} holds the only copy of a model version.`, {
      hint: onlyCopyHint,
    })
  if (tx.state.trash.some(({ trees }) => trees.some(isAlone)))
    throw new ProblemError('conflict', `${name} holds the only copy of files in the trash.`, {
      hint: onlyCopyHint,
    })
  const affectedTasks = [...tx.state.tasks.values()].filter((task) =>
    [task.log, task.metrics, task.artifacts].some(isAlone),
  )
  const image = tx.state.images.find(isAlone)
  const old = Object.keys(archiveOf(tx.state).holders).some((ids) => isAlone({ holders: ids.split(',') }))
  if (!affectedTasks.length && !image && !old && !tx.state.blobs.some(isAlone)) return
  const what = affectedTasks.length
    ? `the logs and outputs of ${tasks(affectedTasks)}`
    : old
      ? 'the logs and outputs of archived experiments'
      : image
        ? `the image ${image.names[0] ?? image.digest}`
        : 'an uploaded file'
  throw new ProblemError('conflict', `${name} holds the only copy of ${what}.`, { hint: onlyCopyHint })
}

const onlyCopyHint =
  'While its agent is running, a second copy is made within a minute. Use --force to discard the only copy.'

function tasks(rows: readonly TaskRow[]): string {
  const names = rows.slice(0, 3).map((task) => task.id)
  return names.join(', ') + (rows.length > 3 ? ` and ${rows.length - 3} more` : '')
}
