import { isFinal, permits } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import { resourceTarget } from '../core/references.ts'
import type { ResourceRow, State, TokenRow, WorkloadRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { userActorOf } from './user-ids.ts'
import { workOf } from '../resources/rules.ts'
import { remove } from './tokens.ts'
import { stop } from '../workloads/rules.ts'

export interface StartedWork {
  /** Children are left out, because they stop with their parent. */
  readonly workloads: readonly WorkloadRow[]
  readonly resources: readonly ResourceRow[]
  readonly tokens: readonly (readonly [sha256: string, row: TokenRow])[]
}

/** Returns the active work that a token has started, as far as the user's role allows them to stop it. */
export function workOfToken(state: State, id: string, userName: string): StartedWork {
  const user = userActorOf(state, userName)
  if (!user) return { workloads: [], resources: [], tokens: [] }
  const isOwn = (owner: string) => owner === userName || user.role === 'admin'
  // The order of a table can differ between replicas.
  const started = <Row extends { via?: readonly string[] }>(table: Iterable<[string, Row]>) =>
    [...table].filter(([, row]) => row.via?.includes(id)).sort(([a], [b]) => (a < b ? -1 : 1))
  return {
    workloads: started(state.workloads)
      .map(([, row]) => row)
      .filter((row) => isOwn(row.owner) && !row.parent && !isFinal(row.state) && !row.stop_requested),
    resources: started(state.resources)
      .map(([, row]) => row)
      .filter((row) => workOf(row)?.isActive(row))
      .filter((row) => isOwn(row.owner) || permits(user, `${row.kind}:edit`, resourceTarget(row))),
    tokens: started(state.tokens).filter(([, row]) => isOwn(row.user)),
  }
}

/** One command does it all, so that the token cannot start more in between. */
export function stopTokenWork(tx: Transaction, { id, sha256 }: CommandOf<'token.stop_work'>): void {
  const { workloads, resources, tokens } = workOfToken(tx.state, id, tx.who)
  for (const key of [sha256 ?? [], tokens.map(([key]) => key)].flat())
    remove(tx, { type: 'token.delete', sha256: key })
  for (const row of resources) workOf(row)?.stop(tx, row)
  for (const { id } of workloads) {
    // A workload can end with the kernel build that it waits for.
    if (!isFinal(tx.getOrThrow('workloads', id, 'workload').state)) stop(tx, { type: 'workload.stop', id })
  }
}
