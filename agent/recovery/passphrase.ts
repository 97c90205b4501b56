import { argon2, type Argon2Parameters, hkdfSync, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import { passphraseCost, ProblemError, shortestPassphrase } from '../../contract/index.ts'
import type { Kdf } from './backup-file.ts'

const derive = promisify<'argon2id', Argon2Parameters, Buffer>(argon2)

/** Derives a key for one backup. The passphrase never leaves the client. Throws ProblemError if it is too short. */
export async function newPassphraseKey(passphrase: string): Promise<{ key: Buffer; kdf: Kdf }> {
  if (passphrase.length < shortestPassphrase)
    throw new ProblemError(
      'invalid_request',
      `The passphrase must have at least ${shortestPassphrase} characters.`,
      {
        hint: 'Anyone with the backup and its passphrase controls the cluster. Use a long passphrase, and store it separately.',
      },
    )
  const kdf: Kdf = { name: 'argon2id', salt: randomBytes(16).toString('base64url'), ...passphraseCost }
  return { key: await passphraseKey(passphrase, kdf), kdf }
}

export function passphraseKey(passphrase: string, kdf: Kdf): Promise<Buffer> {
  const { memory, passes, parallelism, salt } = kdf
  // Normalize Unicode, because systems encode some letters in different ways.
  const message = Buffer.from(passphrase.normalize('NFC'))
  return derive('argon2id', {
    message,
    nonce: Buffer.from(salt, 'base64url'),
    memory,
    passes,
    parallelism,
    tagLength: 32,
  })
}

/** Derives the key that encrypts the cluster key. It reveals nothing about the key for the rest of the backup. */
export const keyForClusterKey = (key: Uint8Array): Buffer =>
  Buffer.from(hkdfSync('sha256', key, new Uint8Array(0), 'submarine backup cluster key', 32))
