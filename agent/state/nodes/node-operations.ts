import { invalidField, mostLabels, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import type { Cordon, NodeRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { noticeDrained } from './drained.ts'
import { loseAllOn } from '../tasks/loss.ts'
import { fenceVolumesOn } from '../volumes/volume-use.ts'

const subject = ({ id }: NodeRow) => ({ kind: 'node', id }) as const

/** Cordons a node. A drain in progress continues, because only `uncordon` cancels it. */
export function cordon(tx: Transaction, { node: id, reason }: CommandOf<'node.cordon'>): void {
  const node = tx.getOrThrow('nodes', id, 'node')
  if (node.cordon?.drain || node.cordon?.reason === reason) return
  putCordon(tx, node, { reason, drain: null })
  tx.record('node.cordoned', subject(node), { who: tx.who, name: node.name, note: reason })
}

export function drain(tx: Transaction, command: CommandOf<'node.drain'>): void {
  const node = tx.getOrThrow('nodes', command.node, 'node')
  const { reason, deadline, grace_seconds, power_off } = command
  putCordon(tx, node, { reason, drain: { deadline, grace_seconds, ...(power_off ? { power_off } : {}) } })
  tx.record('node.draining', subject(node), {
    who: tx.who,
    name: node.name,
    deadline,
    note: reason,
    power_off,
  })
  noticeDrained(tx, node.id)
}

export function rebootNotice(tx: Transaction, command: CommandOf<'node.reboot_notice'>): void {
  const node = tx.getOrThrow('nodes', command.node, 'node')
  const { reason, deadline, grace_seconds } = command
  putCordon(tx, node, { reason, drain: { deadline, grace_seconds, reboot: true } })
  tx.record('node.reboot_notice', subject(node), { who: tx.who, name: node.name, deadline, note: reason })
  noticeDrained(tx, node.id)
}

function putCordon(
  tx: Transaction,
  node: NodeRow,
  { reason, drain }: Pick<Cordon, 'reason' | 'drain'>,
): void {
  tx.put('nodes', node.id, { ...node, cordon: { by: tx.who, at: tx.at, reason, drain } })
}

export function uncordon(tx: Transaction, { node: id }: CommandOf<'node.uncordon'>): void {
  const node = tx.getOrThrow('nodes', id, 'node')
  if (!node.cordon) return
  tx.put('nodes', id, { ...node, cordon: null })
  tx.record('node.uncordoned', subject(node), { who: tx.who, name: node.name })
}

/** A merge patch (RFC 7396). */
export function label(tx: Transaction, { node: id, labels }: CommandOf<'node.label'>): void {
  const node = tx.getOrThrow('nodes', id, 'node')
  const next = new Map(Object.entries(node.labels ?? {}))
  const changes: [string, string | null][] = []
  for (const [key, value] of Object.entries(labels)) {
    if ((next.get(key) ?? null) === value) continue
    if (value === null) next.delete(key)
    else next.set(key, value)
    changes.push([key, value])
  }
  if (!changes.length) return
  if (next.size > mostLabels)
    throw invalidField('/labels', `expected at most ${mostLabels} labels in total, got ${next.size}`)
  tx.put('nodes', id, { ...node, labels: Object.fromEntries(next) })
  tx.record('node.labelled', subject(node), { who: tx.who, name: node.name, labels: changes })
}

export function rename(tx: Transaction, { node: id, name }: CommandOf<'node.rename'>): void {
  const node = tx.getOrThrow('nodes', id, 'node')
  if (node.name === name) return
  const taken = tx.state.nodes.find((other) => other.id !== id && (other.name === name || other.id === name))
  if (taken)
    throw new ProblemError(
      'already_exists',
      taken.name === name
        ? `A node named ${name} already exists.`
        : `${name} is the ID of node ${taken.name}.`,
    )
  tx.put('nodes', id, { ...node, name })
  tx.record('node.renamed', subject(node), { who: tx.who, before: node.name, name })
}

export function confirmDown(tx: Transaction, { node: id }: CommandOf<'node.confirm_down'>): void {
  const node = tx.getOrThrow('nodes', id, 'node')
  if (!node.unreachable_since)
    throw new ProblemError('conflict', `Cannot mark node ${node.name} as down: it is still responding.`, {
      hint: 'To move tasks off a working node, drain it. To take it out of the cluster, remove it.',
    })
  const text = message('node.confirmed_down', { who: tx.who, name: node.name })
  tx.event('node.confirmed_down', subject(node), text)
  loseAllOn(tx, id, { code: 'node_down', text })
  fenceVolumesOn(tx, id)
}

/** Returns the node's row after a reboot. An announced reboot uncordons the node. */
export function rebooted(tx: Transaction, node: NodeRow, boot: string): NodeRow {
  tx.record('node.rebooted', subject(node), { name: node.name })
  if (!node.cordon?.drain?.reboot) return { ...node, boot_id: boot }
  tx.event('node.uncordoned', subject(node), message('node.uncordoned_by_reboot', { name: node.name }))
  return { ...node, boot_id: boot, cordon: null }
}
