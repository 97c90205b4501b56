import type { KerberosSettings } from '../../../contract/index.ts'
import type { KerberosCommand } from './commands.ts'
import type { State } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

const key = 'self'

/** Returns the Kerberos settings. By default there are no realms. */
export const kerberosOf = (state: Pick<State, 'kerberos'>): KerberosSettings => ({
  realms: state.kerberos.get(key)?.realms ?? [],
})

export function set(tx: Transaction, { settings }: KerberosCommand): void {
  tx.put('kerberos', key, settings)
  const named = settings.realms.map(({ realm, kdcs }) => `${realm} (${kdcs.join(', ')})`)
  tx.record('kerberos.changed', { kind: 'cluster', id: key }, { who: tx.who, realms: named.slice(0, 20) })
}
