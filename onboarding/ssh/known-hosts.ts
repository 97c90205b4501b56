import { createHash, createHmac } from 'node:crypto'
import { appendFile, mkdir, readFile } from 'node:fs/promises'
import path from 'node:path'

export interface KnownKey {
  readonly algorithm: string
  /** The key in Base64, as in the file. */
  readonly key: string
  /** The file that lists the key. */
  readonly file: string
  readonly revoked: boolean
}

/** Returns a host's keys from these OpenSSH known_hosts files, including hashed entries. Missing files are ignored. */
export async function keysOf(name: string, files: readonly string[]): Promise<KnownKey[]> {
  const found: KnownKey[] = []
  for (const file of files)
    for (const line of (await readFile(file, 'utf8').catch(() => '')).split('\n')) {
      const words = line.trim().split(/\s+/)
      const mark = words[0]?.startsWith('@') ? words.shift() : undefined
      const [names, algorithm, key] = words
      // Host certificates are never requested, so CA entries do not apply.
      if (!names || !algorithm || !key || names.startsWith('#') || mark === '@cert-authority') continue
      if (names.split(',').some((one) => isNamed(one, name)))
        found.push({ algorithm, key, file, revoked: mark === '@revoked' })
    }
  return found
}

function isNamed(pattern: string, name: string): boolean {
  const [, kind, salt, hash] = pattern.split('|')
  if (kind === '1' && salt && hash)
    return createHmac('sha1', Buffer.from(salt, 'base64')).update(name).digest('base64') === hash
  return pattern.toLowerCase() === name.toLowerCase()
}

/** Adds a key to a file that only its owner may read. */
export async function remember(file: string, name: string, algorithm: string, key: string): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 })
  await appendFile(file, `${name} ${algorithm} ${key}\n`, { mode: 0o600 })
}

/** Returns a key's fingerprint as `ssh-keygen -l` prints it. */
export const fingerprintOf = (key: Buffer): string =>
  `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}`

/** Returns a public key's algorithm, which is its first length-prefixed field. */
export const algorithmOf = (key: Buffer): string => key.subarray(4, 4 + key.readUInt32BE(0)).toString()
