import { isFinal } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import type { HolderChange } from '../commands/holders.ts'
import { modelOf, type ModelRow } from '../models.ts'
import { resourceKey } from '../references.ts'
import type { PastAttempt, StoredOutput, StoredTree, TaskRow } from '../state.ts'
import type { Transaction } from '../transaction.ts'
import { volumeOf } from '../volumes.ts'
import { rewriteArchived } from './archive.ts'
import { withoutPrevious } from './outputs.ts'

/** Records new holders. Items that were deleted or changed in the meantime are skipped. */
export function update(tx: Transaction, { changes }: CommandOf<'holders.update'>): void {
  for (const change of changes) updaters[change.source](tx, change)
}

export function updateArchived(
  tx: Transaction,
  { changes, records, read_at }: CommandOf<'holders.update_archived'>,
): void {
  const byTask = Map.groupBy(changes, ({ id }) => id)
  rewriteArchived(tx, records, read_at, (task) => (byTask.get(task.id) ?? []).reduce(changedTask, task))
}

export function setDamaged(tx: Transaction, { node, sha256, damaged }: CommandOf<'node.damaged'>): void {
  const row = tx.getOrThrow('nodes', node, 'node')
  const others = (row.damaged ?? []).filter((one) => one !== sha256)
  tx.put('nodes', node, { ...row, damaged: damaged ? [...others, sha256] : others })
}

const updaters: Record<HolderChange['source'], (tx: Transaction, change: HolderChange) => void> = {
  task(tx, change) {
    const row = tx.get('tasks', change.id)
    if (row) tx.put('tasks', change.id, changedTask(row, change))
  },
  upload(tx, change) {
    const row = tx.get('blobs', change.id)
    if (row) tx.put('blobs', change.id, changed(row, change))
  },
  image(tx, change) {
    const row = tx.get('images', change.id)
    if (row) tx.put('images', change.id, changed(row, change))
  },
  model(tx, change) {
    const row = modelOf(tx.state, change.id)
    if (row) setModelHolders(tx, row, (tree) => [...changed(tree, change).holders])
  },
  volume(tx, change) {
    const row = volumeOf(tx.state, change.id)
    if (!row) return
    const { status } = row
    const tree = status.tree && changed(status.tree, change)
    const fallback = tree && tree.holders.length > 1 ? null : status.fallback
    const conflicts = status.conflicts.map((one) => ({ ...one, tree: one.tree && changed(one.tree, change) }))
    tx.put('resources', resourceKey(row), { ...row, status: { ...status, tree, fallback, conflicts } })
  },
}

function changed<T extends Partial<StoredOutput>>(data: T, { sha256, from, to }: HolderChange): T {
  const matches = (data.sha256 ?? sha256) === sha256 && String(data.holders) === String(from)
  return matches ? { ...data, holders: to } : data
}

function changedTask(task: TaskRow, change: HolderChange): TaskRow {
  const changedAttempt = <T extends TaskRow | PastAttempt>(one: T): T => {
    const { kind, attempt } = change.key ?? ({ kind: 'artifacts', attempt: one.attempt } as const)
    const before = one[kind]
    const after = before && attempt === one.attempt && changed<StoredOutput>(before, change)
    if (!after || after === before) return one
    return { ...one, [kind]: isFinal(task.state) && change.to.length > 1 ? withoutPrevious(after) : after }
  }
  return { ...changedAttempt(task), ...(task.past && { past: task.past.map(changedAttempt) }) }
}

/** Replaces the replica nodes of every version of a model. */
export function setModelHolders(tx: Transaction, row: ModelRow, of: (tree: StoredTree) => string[]): void {
  const versions = row.status.versions.map((one) => ({
    ...one,
    tree: { ...one.tree, holders: of(one.tree) },
  }))
  tx.put('resources', resourceKey(row), { ...row, status: { ...row.status, versions } })
}
