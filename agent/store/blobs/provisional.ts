import type { Readable } from 'node:stream'
import type { Blobs, Stored } from '../store.ts'

type Source = Pick<
  Blobs,
  'put' | 'read' | 'open' | 'size' | 'sweep' | 'device' | 'putFile' | 'replicate' | 'retain' | 'touchedAt'
>

/** Tracks the files of an operation that may fail, so that they can be deleted at once instead of after a day. */
export class Provisional implements Pick<Blobs, 'put' | 'read'> {
  readonly device: number | undefined
  readonly putFile: Blobs['putFile']
  readonly #blobs: Source
  /** The files that this operation added, with the time at which it last touched them. */
  readonly #added = new Map<string, number>()

  constructor(blobs: Source) {
    this.device = blobs.device
    this.#blobs = blobs
    const { putFile } = blobs
    this.putFile = putFile && (async (...args) => this.#note(await putFile(...args)))
  }

  async put(source: Readable, promised?: { readonly sha256?: string }): Promise<Stored> {
    return this.#note(await this.#blobs.put(source, promised))
  }

  #note(stored: Stored): Stored {
    const { sha256, isNew, touched } = stored
    if (isNew || this.#added.has(sha256)) this.#added.set(sha256, touched)
    return stored
  }

  read(...args: Parameters<Blobs['read']>): Readable {
    return this.#blobs.read(...args)
  }

  open(...args: Parameters<Blobs['open']>): ReturnType<Blobs['open']> {
    return this.#blobs.open(...args)
  }

  size(sha256: string): Promise<number | undefined> {
    return this.#blobs.size(sha256)
  }

  retain(sha256: string): void {
    this.#blobs.retain?.(sha256)
  }

  /** A replication touches its file as it begins, which must not count as a use by another operation. */
  replicate(...args: Parameters<Blobs['replicate']>): Promise<string[]> {
    const [sha256] = args
    const touchedAt = () => this.#blobs.touchedAt?.(sha256) ?? 0
    const isUnshared = this.#added.get(sha256) === touchedAt()
    const replicating = this.#blobs.replicate(...args)
    if (isUnshared) this.#added.set(sha256, touchedAt())
    return replicating
  }

  /** Deletes the added files, except those that have been used since. */
  undo(): void {
    for (const [sha256, touched] of this.#added) this.#blobs.sweep(sha256, touched)
    this.#added.clear()
  }
}
