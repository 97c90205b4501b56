import { largestPackedFile, partsOf, type TreeEntry } from '../../../contract/trees/entry.ts'
import type { LinkedFile } from '../store.ts'

/** Returns the file if it is large and its content is one whole blob. */
export function wholeFile(entry: TreeEntry): LinkedFile | undefined {
  if (entry.type !== 'file' || entry.bytes <= largestPackedFile) return undefined
  const [[sha256, offset] = [], ...others] = partsOf(entry)
  // The first file of a pack also has one part at offset 0, but another digest.
  return sha256 && sha256 === entry.sha256 && offset === 0 && !others.length
    ? { ...entry, sha256 }
    : undefined
}

/** Like `wholeFile`. A stored file is never writable by others, so a file with such a mode is not a link. */
export const linkableFile = (entry: TreeEntry): LinkedFile | undefined =>
  entry.mode & 0o022 ? undefined : wholeFile(entry)
