import { hash, randomBytes } from 'node:crypto'
import { open, seal } from './seal.ts'

/** Returns the public ID of a cluster key, which reveals nothing about the key. */
export const keyId = (clusterKey: Uint8Array): string => hash('sha256', clusterKey, 'hex').slice(0, 16)

/** The parts of an envelope: which cluster key opens it, the data key wrapped by that, and what the data key seals. */
interface Envelope {
  readonly key: string
  readonly wrapped: string
  readonly body: string
}

const mark = 'e1'
const write = ({ key, wrapped, body }: Envelope): string => [mark, key, wrapped, body].join('~')

function read(text: string): Envelope | undefined {
  const [version, key, wrapped, body, ...rest] = text.split('~')
  if (version !== mark || !key || !wrapped || !body || rest.length > 0) return undefined
  return { key, wrapped, body }
}

const wrapContext = (context: string) => `data-key:${context}`

/**
 * Encrypts a text with a new data key, wrapped by the cluster key. Key rotation then only rewraps the data key.
 * `context` is authenticated with both.
 */
export function sealEnvelope(clusterKey: Uint8Array, text: string, context: string): string {
  const dataKey = randomBytes(32)
  const wrapped = seal(clusterKey, dataKey.toString('base64url'), wrapContext(context))
  return write({ key: keyId(clusterKey), wrapped, body: seal(dataKey, text, context) })
}

/** Decrypts an envelope, or a text that was encrypted directly with the cluster key. */
export function openEnvelope(clusterKey: Uint8Array, sealed: string, context: string): string {
  const envelope = read(sealed)
  if (!envelope) return open(clusterKey, sealed, context)
  return open(dataKeyOf(clusterKey, envelope, context), envelope.body, context)
}

const dataKeyOf = (clusterKey: Uint8Array, { wrapped }: Envelope, context: string): Buffer =>
  Buffer.from(open(clusterKey, wrapped, wrapContext(context)), 'base64url')

/** Returns the ID of an envelope's cluster key, or undefined if the text is not an envelope. */
export const envelopeKey = (sealed: string): string | undefined => read(sealed)?.key

/** The part that changes in a key rotation: the wrapped data key, or the whole text if it was not an envelope. */
export type Rewrap = { readonly wrapped: string } | { readonly sealed: string }

/** Rewraps a value for another cluster key. Throws if `from` cannot decrypt it. */
export function rewrap(from: Uint8Array, to: Uint8Array, sealed: string, context: string): Rewrap {
  const envelope = read(sealed)
  if (!envelope) return { sealed: sealEnvelope(to, open(from, sealed, context), context) }
  const dataKey = dataKeyOf(from, envelope, context)
  return { wrapped: seal(to, dataKey.toString('base64url'), wrapContext(context)) }
}

/** Applies a `Rewrap` to an encrypted value. The data key and the ciphertext stay the same. */
export function rewrapped(sealed: string, key: string, replacement: Rewrap): string {
  if ('sealed' in replacement) return replacement.sealed
  const envelope = read(sealed)
  return envelope ? write({ ...envelope, key, wrapped: replacement.wrapped }) : sealed
}
