import { isFinal, ProblemError } from '../../../contract/index.ts'
import { type FlowRow, isFlow } from './flows.ts'
import { workloadRefs } from '../core/references.ts'
import type { ChildOf } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

export function activeFlow(tx: Transaction, id: string): FlowRow {
  const row = tx.get('workloads', id)
  if (isFlow(row) && !isFinal(row.state)) return row
  throw new ProblemError('conflict', `${id} is not a running pipeline or sweep.`)
}

/** Returns the flow if it can get this child. This check makes every step and trial run only once. */
function parentFor(tx: Transaction, parent: string, child: ChildOf): FlowRow {
  const row = activeFlow(tx, parent)
  if (row.flow.blocked)
    throw new ProblemError('conflict', `${row.name} needs an object that has been deleted.`)
  if (workloadRefs.has(tx.state.workloads, `child:${parent}/${child.name}`))
    throw new ProblemError('already_exists', `${row.name} already has the child ${child.name}.`)
  return row
}

/** Makes a replaced step the current one again, and returns its new `child` field. */
export function restoreChild(tx: Transaction, parent: string, child: ChildOf): ChildOf {
  const row = parentFor(tx, parent, child)
  if (row.stop_requested) throw new ProblemError('conflict', `${row.name} is stopping.`)
  tx.put('workloads', parent, { ...row, reason: null })
  return { name: child.name }
}

/** Counts a new child, and returns the fields of its row. */
export function addChild(tx: Transaction, parent: string, child: ChildOf, team: string | undefined) {
  const row = parentFor(tx, parent, child)
  tx.put('workloads', parent, {
    ...row,
    reason: null,
    flow: { ...row.flow, children: row.flow.children + 1 },
  })
  return { parent, child, ...(row.sharing && team === row.spec.team && { sharing: row.sharing }) }
}
