import { HostError, type HostKey } from '../host-error.ts'
import { algorithmOf, fingerprintOf, type KnownKey, remember } from './known-hosts.ts'

/** Decides whether the host is the one that is meant. */
export interface HostKeyJudge {
  /** Undefined: it is. */
  readonly judge: (key: Buffer) => HostError | undefined
  /** Keeps a key that was confirmed, once the host has let us in. */
  readonly keep: () => Promise<void>
  /** What to ask the host for: the kinds of keys that are known. */
  readonly algorithms: readonly string[]
}

export function hostKeyJudge(
  name: string,
  known: readonly KnownKey[],
  confirmed: string | undefined,
  file: string,
): HostKeyJudge {
  let fresh: Buffer | undefined
  const judge = (key: Buffer): HostError | undefined => {
    const shown: HostKey = { host: name, algorithm: algorithmOf(key), fingerprint: fingerprintOf(key) }
    const text = key.toString('base64')
    const same = known.filter((one) => one.key === text)
    const revoked = same.find((one) => one.revoked)
    if (revoked)
      return new HostError('host_key_changed', `${name} shows a key that was revoked in ${revoked.file}`, {
        hostKey: shown,
      })
    if (same.length > 0) return undefined
    const other = known.find((one) => !one.revoked)
    if (other) return changed(shown, other)
    if (confirmed === undefined)
      return new HostError('host_key_unknown', `${name} is not known yet; its key is ${shown.fingerprint}`, {
        hostKey: shown,
      })
    if (confirmed !== shown.fingerprint)
      return new HostError(
        'host_key_changed',
        `${name} shows the key ${shown.fingerprint}, not the confirmed ${confirmed}`,
        { hostKey: shown, hint: 'Somebody may stand between you and the host. Nothing was sent.' },
      )
    fresh = key
    return undefined
  }
  const keep = async () => {
    if (fresh) await remember(file, name, algorithmOf(fresh), fresh.toString('base64'))
  }
  return { judge, keep, algorithms: [...new Set(known.flatMap((one) => signaturesOf(one.algorithm)))] }
}

/** An RSA key signs in several ways. */
const signaturesOf = (algorithm: string): string[] =>
  algorithm === 'ssh-rsa' ? ['rsa-sha2-512', 'rsa-sha2-256'] : [algorithm]

const changed = (shown: HostKey, known: KnownKey): HostError =>
  new HostError(
    'host_key_changed',
    `${shown.host} shows another key than before: ${shown.fingerprint}, not ${fingerprintOf(Buffer.from(known.key, 'base64'))}`,
    { hostKey: shown, command: `ssh-keygen -R '${shown.host}' -f '${known.file}'` },
  )
