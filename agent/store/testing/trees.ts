import type { TreeEntry } from '../../../contract/index.ts'
import { comparePaths, parentOf } from '../../../contract/trees/path.ts'

/** Returns the entries of a tree with these files below `prefix`, each stored by `store`. `-> TARGET` is a symlink. */
export function entriesOf(
  files: Readonly<Record<string, string>>,
  prefix: string,
  store: (content: string) => { sha256: string; bytes: number },
): TreeEntry[] {
  const entries = new Map<string, TreeEntry>()
  for (const [name, content] of Object.entries(files)) {
    const base = { path: prefix + name, mode: 0o644, mtime_us: 0 }
    if (content.startsWith('-> '))
      entries.set(base.path, { ...base, type: 'symlink', bytes: 0, target: content.slice(3) })
    else {
      const { sha256, bytes } = store(content)
      entries.set(base.path, { ...base, type: 'file', bytes, sha256 })
    }
    for (let path = parentOf(prefix + name); path; path = parentOf(path))
      entries.set(path, { path, type: 'directory', mode: 0o755, mtime_us: 0, bytes: 0 })
  }
  return [...entries.values()].sort((a, b) => comparePaths(a.path, b.path))
}

export const manifestOf = (entries: readonly object[]): string =>
  entries.map((entry) => `${JSON.stringify(entry)}\n`).join('')
