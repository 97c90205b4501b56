import type { State } from './state.ts'

/** Returns an uploaded tree, with every node that stores one of its blobs. */
export function uploadedTree(
  { blobs }: Pick<State, 'blobs'>,
  sha256: string,
): { sha256: string; holders: string[] } {
  const parts = [sha256, ...(blobs.get(sha256)?.tree?.blobs ?? [])]
  return { sha256, holders: [...new Set(parts.flatMap((part) => blobs.get(part)?.holders ?? []))] }
}
