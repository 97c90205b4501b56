import { buffer } from 'node:stream/consumers'
import { ProblemError } from '../../../../../contract/index.ts'
import { blobsOf, hexOf, imageFor } from '../../../../state/images/queries.ts'
import type { ImageRow, State } from '../../../../state/state.ts'
import type { Incoming } from '../../../../store/blobs/incoming-blobs.ts'
import type { Blobs } from '../../../../store/store.ts'
import type { ImageSource } from './registry.ts'

/** Serves the imported images, from local blobs or from the nodes that have replicas. */
export function clusterImageSource(
  state: () => State,
  blobs: Pick<Blobs, 'open'>,
  incoming: Pick<Incoming, 'read'>,
): ImageSource {
  return {
    async manifest(_repository, reference) {
      const row = need(state(), reference)
      const found = [row, ...row.manifests].find(({ digest }) => digest === reference) ?? row
      const { body } = await blobs.open(hexOf(found.digest), row.holders)
      return { digest: found.digest, media_type: found.media_type, body: await buffer(body) }
    },
    async blob(_repository, digest, range) {
      const found = find(state(), digest)
      if (!found) throw new ProblemError('not_found', `Blob ${digest} not found in any imported image.`)
      return incoming.read(hexOf(digest), found.bytes, found.holders, range)
    },
  }
}

function need(state: State, reference: string): ImageRow {
  const row = imageFor(state, reference)
  if (!row) throw new ProblemError('not_found', `Image ${reference} not found in the cluster.`)
  return row
}

/** Returns the size and replicas of a blob. Returns undefined unless it belongs to an image, to protect other uploads. */
function find(state: State, digest: string): { bytes: number; holders: string[] } | undefined {
  const rows = [...state.images.values()].filter((row) => blobsOf(row).some((blob) => blob.digest === digest))
  const blob = rows.flatMap(blobsOf).find((one) => one.digest === digest)
  return blob && { bytes: blob.bytes, holders: [...new Set(rows.flatMap(({ holders }) => holders))] }
}
