import { envelopeKey, keyId, openEnvelope } from './envelope.ts'

/**
 * This member's cluster keys, oldest first. The replicated state selects the active key, so a distributed key that was
 * never activated is harmless. Retired keys are deleted.
 */
export class KeyRing {
  #keys: readonly Buffer[]
  /** Retired keys. They stay in memory for requests from nodes whose state is slightly stale. */
  #former: readonly Buffer[] = []
  readonly #inUse: () => string | undefined
  readonly #write: (keys: readonly Buffer[]) => Promise<void>
  /** Serializes writes to the key file. */
  #writing: Promise<void> = Promise.resolve()

  /** `inUse` returns the active key's ID, or undefined before the first rotation. `write` must be durable. */
  constructor(
    keys: readonly Buffer[],
    inUse: () => string | undefined,
    write: (keys: readonly Buffer[]) => Promise<void>,
  ) {
    this.#keys = keys
    this.#inUse = inUse
    this.#write = write
  }

  /** Returns the active key, or undefined if this member does not have it. */
  readonly current = (): Buffer | undefined => {
    const id = this.#inUse()
    return id === undefined ? this.#keys[0] : this.#keys.find((key) => keyId(key) === id)
  }

  /** Returns the keys that a voter needs: the active key and any that may become active. */
  all(): readonly Buffer[] {
    return this.#keys
  }

  /** Decrypts a value. Throws if no key fits. */
  open(sealed: string, context: string): string {
    const id = envelopeKey(sealed)
    const known = [...this.#keys, ...this.#former].filter((key) => id === undefined || keyId(key) === id)
    const keys = known.length > 0 ? known : [this.current()].filter((key) => key !== undefined)
    let failure: unknown = new Error('this agent has no cluster key')
    for (const key of keys)
      try {
        return openEnvelope(key, sealed, context)
      } catch (error) {
        failure = error
      }
    throw failure
  }

  /** Adds keys. Resolves when they are on disk. */
  keep(keys: readonly Buffer[]): Promise<void> {
    return this.#change(() => {
      const fresh = keys.filter((key) => !this.#keys.some((known) => known.equals(key)))
      return [...this.#keys, ...fresh]
    })
  }

  /** Deletes the keys that are older than the active one. */
  dropOld(): Promise<void> {
    return this.#change(() => {
      const key = this.current()
      return key === undefined ? this.#keys : this.#keys.slice(this.#keys.indexOf(key))
    })
  }

  #change(next: () => readonly Buffer[]): Promise<void> {
    const done = this.#writing.then(async () => {
      const keys = next()
      if (keys.length === this.#keys.length) return
      await this.#write(keys)
      this.#former = [...this.#former, ...this.#keys.filter((key) => !keys.includes(key))]
      this.#keys = keys
    })
    this.#writing = done.catch(() => undefined)
    return done
  }
}
