import { hexOf } from '../../../../state/images/queries.ts'
import type { Incoming } from '../../../../store/blobs/incoming-blobs.ts'
import type { ImageSource } from './registry.ts'

/** Smaller layers are faster to download directly than to find on other nodes. */
const worthSharing = 1024 ** 2

/**
 * Lets one node download each layer from a private registry, and the others copy it from that node. Each node still
 * fetches the manifest itself, so the registry's access control applies.
 */
export function sharedUpstream(
  upstream: ImageSource,
  incoming: Pick<Incoming, 'read'>,
  others: () => readonly string[],
): ImageSource {
  /** Returns a blob's size, or undefined if a range request for it fails. */
  const sizeOf = async (path: string, digest: string): Promise<number | undefined> => {
    const first = await upstream.blob(path, digest, { start: 0, end: 0 }).catch(() => undefined)
    first?.body.on('error', () => undefined).destroy()
    return first?.bytes
  }
  return {
    manifest: (path, reference) => upstream.manifest(path, reference),
    async blob(path, digest, range) {
      const bytes = others().length ? await sizeOf(path, digest) : undefined
      if (bytes === undefined || bytes < worthSharing) return upstream.blob(path, digest, range)
      const rest = async (at: number) =>
        (await upstream.blob(path, digest, at > 0 ? { start: at, end: Infinity } : undefined)).body
      return incoming.read(hexOf(digest), bytes, [], range, rest)
    },
  }
}
