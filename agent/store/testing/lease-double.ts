import type { Lease } from '../store.ts'

type Store = Pick<Lease, 'put' | 'open' | 'read' | 'size' | 'replicate' | 'fetch'>

/** TEST DOUBLE: a lease on a store that is never collected. `files` has the store's content by digest. */
export function leaseDouble(store: Store, files: Map<string, Buffer>): Lease {
  const added = new Set<string>()
  return {
    async put(...args) {
      const before = new Set(files.keys())
      const stored = await store.put(...args)
      if (!before.has(stored.sha256)) added.add(stored.sha256)
      return stored
    },
    open: (...args) => store.open(...args),
    read: (...args) => store.read(...args),
    size: (sha256) => store.size(sha256),
    replicate: (...args) => store.replicate(...args),
    fetch: (...args) => store.fetch(...args),
    copyTo: async (_sha256, nodes) => [...nodes],
    retain: () => undefined,
    discard: () => added.forEach((sha256) => files.delete(sha256)),
    [Symbol.dispose]: () => undefined,
  }
}
