import { realmOf } from '../../../../../contract/index.ts'
import { message } from '../../../../../contract/messages/cluster.ts'
import type { Message } from '../../../../../contract/messages/catalog.ts'
import { StartFailure } from '../../../attempt/runtime.ts'

/** A failure to get a Kerberos ticket. `passing` means that a retry may succeed. */
export class NoTicket extends StartFailure {
  readonly passing: boolean
  constructor(code: string, text: Message, passing = false) {
    super(code, text)
    this.name = 'NoTicket'
    this.passing = passing
  }
}

interface Known {
  readonly says: RegExp
  readonly code: string
  readonly means: (principal: string) => Message
  readonly passing?: true
}

/** The messages of MIT's kinit in the C locale. */
const known: readonly Known[] = [
  {
    says: /Cannot (contact|find|resolve).*KDC|Cannot resolve network address/i,
    code: 'kerberos_unreachable',
    means: (principal) => message('kerberos.unreachable', { realm: realmOf(principal) }),
    passing: true,
  },
  {
    says: /Clock skew too great/i,
    code: 'kerberos_clock',
    means: (principal) => message('kerberos.clock', { realm: realmOf(principal) }),
    passing: true,
  },
  {
    says: /no suitable keys/i,
    code: 'kerberos_principal',
    means: (principal) => message('kerberos.no_key', { principal }),
  },
  {
    says: /Unsupported key table|Bad format in keytab|keytab file.*(end|format)/i,
    code: 'kerberos_keytab',
    means: () => message('kerberos.bad_keytab'),
  },
  {
    says: /Preauthentication failed|Password incorrect|Decrypt integrity check failed/i,
    code: 'kerberos_keytab',
    means: (principal) => message('kerberos.old_key', { principal }),
  },
  {
    says: /not found in Kerberos database/i,
    code: 'kerberos_principal',
    means: (principal) => message('kerberos.unknown', { principal, realm: realmOf(principal) }),
  },
  {
    says: /credentials have been revoked|entry in database has expired|Password has expired/i,
    code: 'kerberos_locked',
    means: (principal) => message('kerberos.locked', { principal }),
  },
]

/** Returns the failure that corresponds to the error output of kinit. */
export function noTicket(output: string, principal: string): NoTicket {
  const found = known.find(({ says }) => says.test(output))
  if (found)
    return new NoTicket(
      found.code,
      message('kerberos.failed', { principal, cause: found.means(principal) }),
      found.passing,
    )
  const last = output.trim().split('\n').at(-1)?.slice(0, 300) ?? ''
  return new NoTicket('kerberos_failed', message('kerberos.failed', { principal, cause: last }))
}
