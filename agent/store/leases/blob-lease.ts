import type { LocalBlobs } from '../blobs/local-blobs.ts'
import type { Lease } from '../store.ts'

type Store = Pick<Lease, 'open' | 'read' | 'size' | 'files' | 'fetch' | 'replicate' | 'copyTo'> &
  Pick<LocalBlobs, 'put'> & { readonly local: LocalBlobs }

/** The store as one operation uses it. Each method leases its blob before it relies on it. */
export class BlobLease implements Lease {
  readonly #blobs: Store
  readonly #added = new Set<string>()
  #isReleased = false

  constructor(blobs: Store) {
    this.#blobs = blobs
  }

  get device() {
    return this.#blobs.local.device
  }

  get files() {
    return this.#blobs.files
  }

  readonly open: Lease['open'] = (...args) => this.#blobs.open(...args)
  readonly read: Lease['read'] = (...args) => this.#blobs.read(...args)
  readonly size: Lease['size'] = (sha256) => this.#blobs.size(sha256)

  readonly put: Lease['put'] = (source, options) =>
    this.#blobs.put(source, { ...options, onDigest: this.#onDigest })

  readonly putFile: Lease['putFile'] = (write, options) =>
    this.#blobs.local.putFile(write, { ...options, onDigest: this.#onDigest })

  readonly adopt: Lease['adopt'] = (file, sha256) => this.#retaining(sha256).local.adopt(file, sha256)
  readonly fetch: Lease['fetch'] = (...args) => this.#retaining(args[0]).fetch(...args)
  readonly replicate: Lease['replicate'] = (...args) => this.#retaining(args[0]).replicate(...args)
  readonly copyTo: Lease['copyTo'] = (...args) => this.#retaining(args[0]).copyTo(...args)

  retain(sha256: string): void {
    const { local } = this.#blobs
    local.claim(sha256, this)
    local.leases.take(this, sha256)
    // A cancelled operation can leave transfers behind, which must not open the lease again.
    if (this.#isReleased) local.leases.release(this)
  }

  discard(): void {
    const { local } = this.#blobs
    for (const sha256 of this.#added) if (local.takeUnshared(sha256, this)) local.remove(sha256)
    this.#added.clear()
  }

  [Symbol.dispose](): void {
    const { local } = this.#blobs
    this.#isReleased = true
    for (const sha256 of this.#added) local.takeUnshared(sha256, this)
    local.leases.release(this)
  }

  readonly #onDigest = (sha256: string): void => {
    this.retain(sha256)
    if (!this.#isReleased && this.#blobs.local.noteNew(sha256, this)) this.#added.add(sha256)
  }

  #retaining(sha256: string): Store {
    this.retain(sha256)
    return this.#blobs
  }
}
