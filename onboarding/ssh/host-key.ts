import { message } from '../../contract/messages/hosts.ts'
import { HostError, type HostKey } from '../../client/host-error.ts'
import { algorithmOf, fingerprintOf, type KnownKey, remember } from './known-hosts.ts'

/** Verifies the key that a host presents. */
export interface HostKeyVerifier {
  /** Returns an error if the key is not trusted. */
  readonly verify: (key: Buffer) => HostError | undefined
  /** Saves a newly confirmed key. Call it after the login has succeeded. */
  readonly save: () => Promise<void>
  /** The host key algorithms to prefer: those of the known keys. */
  readonly algorithms: readonly string[]
}

export function hostKeyVerifier(
  name: string,
  known: readonly KnownKey[],
  confirmed: string | undefined,
  file: string,
): HostKeyVerifier {
  let fresh: Buffer | undefined
  const verify = (key: Buffer): HostError | undefined => {
    const shown: HostKey = { host: name, algorithm: algorithmOf(key), fingerprint: fingerprintOf(key) }
    const text = key.toString('base64')
    const same = known.filter((one) => one.key === text)
    const revoked = same.find((one) => one.revoked)
    if (revoked)
      return new HostError(
        'host_key_changed',
        message('hostKey.revoked', { host: name, file: revoked.file }),
        {
          hostKey: shown,
        },
      )
    if (same.length > 0) return undefined
    const other = known.find((one) => !one.revoked)
    if (other) return changed(shown, other)
    if (confirmed === undefined)
      return new HostError('host_key_unknown', message('hostKey.unknown', shown), {
        hostKey: shown,
      })
    if (confirmed !== shown.fingerprint)
      return new HostError(
        'host_key_changed',
        message('hostKey.mismatch', { ...shown, expected: confirmed }),
        { hostKey: shown, hint: message('hostKey.mismatchHint') },
      )
    fresh = key
    return undefined
  }
  const keep = async () => {
    if (fresh) await remember(file, name, algorithmOf(fresh), fresh.toString('base64'))
  }
  return { verify, save: keep, algorithms: [...new Set(known.flatMap((one) => signaturesOf(one.algorithm)))] }
}

/** Returns the signature algorithms of a key type. RSA has several. */
const signaturesOf = (algorithm: string): string[] =>
  algorithm === 'ssh-rsa' ? ['rsa-sha2-512', 'rsa-sha2-256'] : [algorithm]

const changed = (shown: HostKey, known: KnownKey): HostError =>
  new HostError(
    'host_key_changed',
    message('hostKey.mismatch', { ...shown, expected: fingerprintOf(Buffer.from(known.key, 'base64')) }),
    { hostKey: shown, command: `ssh-keygen -R '${shown.host}' -f '${known.file}'` },
  )
