import type { CommandOf } from '../../state/commands.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import type { ComputeCommand } from './commands.ts'

export const computeRules: Rules<ComputeCommand> = {
  'compute.select': selectCompute,
}

function selectCompute(tx: Transaction, { name, for_user }: CommandOf<'compute.select'>): void {
  tx.put('users', for_user, { ...tx.getOrThrow('users', for_user, 'user'), default_compute: name })
}
