// A user's images share layers, and the storage quota counts each layer once.
import { blobsOf } from './queries.ts'
import { memoize } from '../core/memoize.ts'
import type { ImageRow, State } from '../state.ts'

type Content = Pick<ImageRow, 'digest' | 'media_type' | 'manifests'>

/** Returns the actor who owns an image, or one of its names. Unlike the importer, it changes with a handover. */
export function imageOwnerOf({ named_by, imported_by, handed_over }: ImageRow, name?: string): string {
  const actor = (name && named_by?.[name]) || imported_by
  return handed_over?.[actor] ? `user:${handed_over[actor].owner}` : actor
}

/** Each user who has a name for an image pays in full, because any of them keeps it from being deleted. */
export const imagePayersOf = (row: ImageRow): string[] =>
  row.names.length ? row.names.map((name) => imageOwnerOf(row, name)) : [imageOwnerOf(row)]

/** The sizes of the blobs that each actor pays for, by digest. */
const blobsByActor = memoize((images: State['images']) => {
  const byActor = new Map<string, Map<string, number>>()
  for (const row of images.values())
    for (const actor of new Set(imagePayersOf(row))) {
      const blobs = byActor.get(actor) ?? new Map<string, number>()
      for (const { digest, bytes } of blobsOf(row)) blobs.set(digest, bytes)
      byActor.set(actor, blobs)
    }
  return byActor
})

const totalOf = memoize((blobs: Map<string, number>) => blobs.values().reduce((sum, bytes) => sum + bytes, 0))

/** Returns the bytes of a user's imported and built images. */
export function imageBytesOf({ images }: State, user: string): number {
  const blobs = blobsByActor(images).get(`user:${user}`)
  return blobs ? totalOf(blobs) : 0
}

/** Returns the bytes that these images would add to those of a user. */
export function addedImageBytes({ images }: State, user: string, added: readonly Content[]): number {
  const known = blobsByActor(images).get(`user:${user}`)
  const blobs = added.flatMap(blobsOf).filter(({ digest }) => !known?.has(digest))
  return totalOf(new Map(blobs.map(({ digest, bytes }) => [digest, bytes])))
}
