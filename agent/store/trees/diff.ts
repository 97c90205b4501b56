import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import { Cursor } from './manifest.ts'

const compared = ['type', 'mode', 'mtime_us', 'sha256', 'target'] as const

/** Yields the entries with which `restoreTree` turns a copy of the tree `from` into `to`, in constant memory. */
export async function* diffTrees(
  from: AsyncIterable<TreeEntry>,
  to: AsyncIterable<TreeEntry>,
): AsyncGenerator<TreeEntry> {
  /** Unchanged directories, which are needed only if something inside them has changed. */
  let parents: TreeEntry[] = []
  let removed = '/'
  for await (const [path, before, after] of pairs(from, to)) {
    if (!after && isBelow(path, removed)) continue
    parents = parents.filter((parent) => isBelow(path, parent.path))
    if (before && after && compared.every((key) => before[key] === after[key])) {
      if (after.type === 'directory') parents.push(after)
      continue
    }
    yield* parents.splice(0)
    if (before && (before.type !== 'directory' || after?.type !== 'directory')) {
      removed = path
      yield { path, type: 'deleted', mode: 0, mtime_us: 0, bytes: 0 }
    }
    if (after) yield after
  }
}

async function* pairs(from: AsyncIterable<TreeEntry>, to: AsyncIterable<TreeEntry>) {
  let old = new Cursor()
  let next = new Cursor()
  try {
    old = await Cursor.open(from)
    next = await Cursor.open(to)
    for (let head; (head = (old.isBefore(next.head?.path) ? old : next).head);)
      yield [head.path, await old.take(head.path), await next.take(head.path)] as const
  } finally {
    await Promise.all([old.close(), next.close()])
  }
}
