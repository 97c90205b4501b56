import { isBelow } from '../../../contract/trees/path.ts'
import type { TreeView } from './view.ts'

interface DirectorySize {
  readonly path: string
  bytes: number
  files: number
}

/**
 * Yields each directory after its subdirectories, and the root ("") last, in constant memory. Sizes are those of GNU
 * `du --bytes --count-links` since version 9.2: a symlink counts with the length of its target, and a directory itself as 0.
 */
export async function* directorySizes(view: TreeView, signal?: AbortSignal): AsyncGenerator<DirectorySize> {
  const open: DirectorySize[] = [{ path: '', bytes: 0, files: 0 }]
  for await (const { entry } of view.list('')) {
    signal?.throwIfAborted()
    const depth = open.findLastIndex(({ path }) => isBelow(entry.path, path)) + 1
    if (depth < open.length) yield* open.splice(depth).reverse()
    if (entry.type === 'directory') open.push({ path: entry.path, bytes: 0, files: 0 })
    else {
      const bytes = entry.bytes + Buffer.byteLength(entry.target ?? '')
      for (const directory of open) {
        directory.bytes += bytes
        directory.files++
      }
    }
  }
  yield* open.reverse()
}
