import {
  argon2,
  type Argon2Parameters,
  createCipheriv,
  createDecipheriv,
  hash,
  randomBytes,
  randomInt,
  timingSafeEqual,
} from 'node:crypto'
import { promisify } from 'node:util'

/** Generates a cluster key, which encrypts the cluster's secrets. Only voters store it, in a file with mode 0600. */
export const newClusterKey = (): Buffer => randomBytes(32)

/**
 * Encrypts a text with AES-256-GCM. `context`, such as "ca-key:<cluster>", is authenticated, so the result cannot be
 * used in another place.
 */
export function seal(key: Uint8Array, text: string, context: string): string {
  const iv = randomBytes(12)
  const cipher = createCipheriv('aes-256-gcm', key, iv).setAAD(Buffer.from(context))
  const sealed = Buffer.concat([cipher.update(text, 'utf8'), cipher.final(), cipher.getAuthTag()])
  return `s1.${iv.toString('base64url')}.${sealed.toString('base64url')}`
}

/** Decrypts the result of `seal`. Throws if the key or context is wrong, or the data was modified. */
export function open(key: Uint8Array, sealed: string, context: string): string {
  const [version, iv, body, ...rest] = sealed.split('.')
  if (version !== 's1' || !iv || !body || rest.length > 0) throw new Error('invalid encrypted value')
  const bytes = Buffer.from(body, 'base64url')
  if (bytes.length < 16) throw new Error('invalid encrypted value')
  const cipher = createDecipheriv('aes-256-gcm', key, Buffer.from(iv, 'base64url'), { authTagLength: 16 })
  cipher.setAAD(Buffer.from(context)).setAuthTag(bytes.subarray(-16))
  try {
    return Buffer.concat([cipher.update(bytes.subarray(0, -16)), cipher.final()]).toString('utf8')
  } catch (cause) {
    throw new Error(`cannot decrypt ${context}: wrong cluster key or corrupt data`, { cause })
  }
}

const derive = promisify<'argon2id', Argon2Parameters, Buffer>(argon2)

/** 19 MiB and 2 passes, as OWASP recommends. A login takes tens of milliseconds and cannot exhaust an agent. */
const cost = { memory: 19_456, passes: 2, parallelism: 1 }
const unpadded = (bytes: Buffer) => bytes.toString('base64').replaceAll('=', '')

/** Hashes a password and returns a PHC string: `$argon2id$v=19$m=…,t=…,p=…$salt$hash`. */
export async function hashPassword(password: string): Promise<string> {
  const nonce = randomBytes(16)
  const tag = await derive('argon2id', { ...cost, message: messageOf(password), nonce, tagLength: 32 })
  const { memory, passes, parallelism } = cost
  return `$argon2id$v=19$m=${memory},t=${passes},p=${parallelism}$${unpadded(nonce)}$${unpadded(tag)}`
}

const phc =
  /^\$argon2id\$v=19\$m=(\d{1,7}),t=(\d{1,2}),p=(\d{1,2})\$([A-Za-z0-9+/]{11,86})\$([A-Za-z0-9+/]{22,86})$/

/**
 * Checks a password. Without a hash (unknown user), it takes the same time and returns false, so that timing does not
 * reveal which users exist.
 */
export async function verifyPassword(password: string, hashed: string | undefined): Promise<boolean> {
  const match = phc.exec(hashed ?? nobody)
  if (!match) throw new Error('not an argon2id password hash')
  const [, memory, passes, parallelism, salt = '', tag = ''] = match
  const expected = Buffer.from(tag, 'base64')
  const actual = await derive('argon2id', {
    message: messageOf(password),
    nonce: Buffer.from(salt, 'base64'),
    memory: Number(memory),
    passes: Number(passes),
    parallelism: Number(parallelism),
    tagLength: expected.length,
  })
  return timingSafeEqual(actual, expected) && hashed !== undefined
}
const nobody = `$argon2id$v=19$m=${cost.memory},t=${cost.passes},p=${cost.parallelism}$${'A'.repeat(22)}$${'A'.repeat(43)}`

/** Normalizes Unicode, because systems encode letters such as `ö` in different ways. */
const messageOf = (password: string) => Buffer.from(password.normalize('NFC'))

/** Generates a token for a login, an API client or a task. The cluster stores only its digest. */
export function newToken(): { token: string; sha256: string } {
  const token = `sdc_${randomBytes(32).toString('base64url')}`
  return { token, sha256: sha256Of(token) }
}

export const sha256Of = (token: string): string => hash('sha256', token, 'hex')

/** Letters and digits that nobody mistakes for another when reading them from a screen. */
const readable = 'abcdefghjkmnpqrstuvwxyz23456789'

/** Generates a one-time password of 4 groups of 4 characters (79 bits). */
export function newPassword(): string {
  const group = () => Array.from({ length: 4 }, () => readable[randomInt(readable.length)]).join('')
  return Array.from({ length: 4 }, group).join('-')
}
