import { ProblemError } from '../../../contract/index.ts'
import type { Transaction } from '../transaction.ts'

type Kind = 'user' | 'team'
const tables = { user: 'users', team: 'teams' } as const

/**
 * Nobody may be taken for somebody else: not by another case of the same letters, and not under the name of somebody
 * who was here before, whose work is left.
 */
export function checkNew(tx: Transaction, kind: Kind, name: string): void {
  const low = name.toLowerCase()
  const same = tx.state[tables[kind]].findKey((_, key) => key.toLowerCase() === low)
  if (same !== undefined)
    throw new ProblemError('already_exists', `A ${kind} named ${same} already exists.`, {
      hint: 'Choose another name. Names are not case-sensitive.',
    })
  const former = tx.state.formerNames.findKey((_, key) => key.toLowerCase() === `${kind}:${low}`)
  if (former !== undefined)
    throw new ProblemError('already_exists', `The name ${name} belonged to a deleted ${kind}.`, {
      hint: 'Names cannot be reused, because old jobs and files still belong to them. Choose another name.',
    })
}

/** Keeps a name from being given again. */
export function retire(tx: Transaction, kind: Kind, name: string, uid?: number): void {
  tx.put('formerNames', `${kind}:${name}`, { at: tx.at, ...(uid === undefined ? {} : { uid }) })
}
