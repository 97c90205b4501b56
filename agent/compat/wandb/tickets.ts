import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto'
import { ProblemError } from '../../../contract/index.ts'

interface Ticket {
  readonly token: string
  readonly run: string
  readonly path: string
}

const lifetimeMs = 6 * 3600_000

/**
 * Clients download artifacts from presigned URLs, without credentials. A ticket lets its holder read one file for as long
 * as the encrypted token in it may. It ends after six hours, or when the agent restarts.
 */
export class Tickets {
  readonly #key = randomBytes(32)

  issue(ticket: Ticket): string {
    const nonce = randomBytes(12)
    const cipher = createCipheriv('aes-256-gcm', this.#key, nonce)
    const sealed = [
      cipher.update(JSON.stringify({ ...ticket, ends: Date.now() + lifetimeMs })),
      cipher.final(),
    ]
    return Buffer.concat([nonce, cipher.getAuthTag(), ...sealed]).toString('base64url')
  }

  /** Throws ProblemError `unauthenticated`. */
  open(text: string): Ticket {
    try {
      const bytes = Buffer.from(text, 'base64url')
      const decipher = createDecipheriv('aes-256-gcm', this.#key, bytes.subarray(0, 12), {
        authTagLength: 16,
      })
      decipher.setAuthTag(bytes.subarray(12, 28))
      const plain = Buffer.concat([decipher.update(bytes.subarray(28)), decipher.final()])
      const ticket = JSON.parse(String(plain)) as Ticket & { ends: number }
      if (ticket.ends > Date.now()) return ticket
    } catch {
      // A forged ticket gets the same answer as an old one.
    }
    throw new ProblemError('unauthenticated', 'The download link has expired.')
  }
}
