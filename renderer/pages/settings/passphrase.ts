import { argon2idAsync } from '@noble/hashes/argon2.js'
import type { BackupRequest } from '../../../contract/api/objects.ts'
import { passphraseCost } from '../../../contract/cluster/passphrase.ts'

const base64url = (bytes: Uint8Array) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '')

/** Derives a backup key with Argon2id in the browser, so that the passphrase is never sent. */
export async function backupKey(
  passphrase: string,
  salt = crypto.getRandomValues(new Uint8Array(16)),
  cost: Omit<BackupRequest['kdf'], 'name' | 'salt'> = passphraseCost,
): Promise<BackupRequest> {
  const { memory: m, passes: t, parallelism: p } = cost
  // Normalize, because systems can encode the same character differently.
  const key = await argon2idAsync(passphrase.normalize('NFC'), salt, { m, t, p, dkLen: 32 })
  return { key: base64url(key), kdf: { name: 'argon2id', salt: base64url(salt), ...cost } }
}
