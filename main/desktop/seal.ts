import { createCipheriv, createDecipheriv, randomBytes, scrypt, type ScryptOptions } from 'node:crypto'
import { promisify } from 'node:util'
import { z } from 'zod'

const base64 = z.base64()
/** Text encrypted with AES-256-GCM, using a key derived from a passphrase with scrypt. */
export const Sealed = z.strictObject({ salt: base64, nonce: base64, tag: base64, data: base64 })
export type Sealed = z.infer<typeof Sealed>

/** 128 MiB and a few tenths of a second for each guess. */
const cost: ScryptOptions = { N: 2 ** 17, r: 8, p: 1, maxmem: 2 ** 28 }
const derive = promisify<string, Buffer, number, ScryptOptions, Buffer>(scrypt)

export interface SealingKey {
  readonly salt: Buffer
  readonly key: Buffer
}

export const keyOf = async (passphrase: string, salt: Buffer = randomBytes(16)): Promise<SealingKey> => ({
  salt,
  key: await derive(passphrase.normalize('NFKC'), salt, 32, cost),
})

export function seal(text: string, { salt, key }: SealingKey): Sealed {
  const nonce = randomBytes(12)
  const cipher = createCipheriv('aes-256-gcm', key, nonce)
  const data = Buffer.concat([cipher.update(text, 'utf8'), cipher.final()])
  const parts = { salt, nonce, tag: cipher.getAuthTag(), data }
  return Sealed.parse(
    Object.fromEntries(Object.entries(parts).map(([name, part]) => [name, part.toString('base64')])),
  )
}

/** Decrypts the text. Returns undefined if the key is wrong or the data was modified. */
export function open(sealed: Sealed, { key }: SealingKey): string | undefined {
  const decipher = createDecipheriv('aes-256-gcm', key, Buffer.from(sealed.nonce, 'base64'), {
    authTagLength: 16,
  })
  decipher.setAuthTag(Buffer.from(sealed.tag, 'base64'))
  try {
    return Buffer.concat([decipher.update(Buffer.from(sealed.data, 'base64')), decipher.final()]).toString()
  } catch {
    return undefined
  }
}
