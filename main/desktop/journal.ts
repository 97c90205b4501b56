import { appendFileSync, mkdirSync, readFileSync, renameSync, statSync } from 'node:fs'
import path from 'node:path'

const maxBytes = 512 * 1024

/** Redacts cluster tokens, other credentials, and passwords in URLs. */
export const withoutSecrets = (text: string): string =>
  text
    .replaceAll(/sdc_[\w-]+/g, 'sdc_[secret]')
    .replaceAll(/\b(bearer|basic) +[\w.~+/=-]+/gi, '$1 [secret]')
    .replaceAll(
      /("?(?:password|passphrase|token|cookie|authorization)"?\s*[:=]\s*)("[^"]*"|\S+)/gi,
      '$1[secret]',
    )
    .replaceAll(/:\/\/[^\s/"@]+@/g, '://[secret]@')

/** The app's local log file, limited to about 1 MiB. */
export class Journal {
  readonly #file: string
  constructor(file: string) {
    this.#file = file
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
  }

  /** Appends a line or an error. */
  readonly write = (what: unknown): void => {
    const text = `${new Date().toISOString()} ${withoutSecrets(String(what)).replaceAll(/[\r\n]+/g, ' | ')}\n`
    try {
      if ((statSync(this.#file, { throwIfNoEntry: false })?.size ?? 0) > maxBytes)
        renameSync(this.#file, `${this.#file}.1`)
      appendFileSync(this.#file, text, { mode: 0o600 })
    } catch {
      // A full disk must not stop the app.
    }
  }

  read(): string {
    return [`${this.#file}.1`, this.#file].map(readOrNothing).join('')
  }
}

function readOrNothing(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
