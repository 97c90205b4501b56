import { existsSync, realpathSync, statSync } from 'node:fs'
import path from 'node:path'
import { checkTreeSize } from '../../contract/trees/upload.ts'
import { UploadRules } from '../../contract/workload/upload-rules.ts'
import { UsageError } from '../failure.ts'
import { plain } from '../output/table.ts'
import { type LocalEntry, metadataOf, reading, scanDirectory, type ScanFilter } from './scan.ts'

const rules = new UploadRules('', '')

/**
 * Like `scanDirectory`, but replaces each symlink with its target. A symlink to one of its own parents would repeat
 * forever, so it stays a symlink. `root` is a real path. Throws UsageError.
 */
export function scanFollowingLinks(root: string, filter: ScanFilter): LocalEntry[] {
  const entries: LocalEntry[] = []
  /** The real paths of the directories above the current entry, by depth. */
  const parents = [root]
  const scan = (directory: string, prefix: string) => {
    for (const found of scanDirectory(directory, filter)) {
      const at = prefix + found.path
      parents.length = at.split('/').length
      const entry =
        found.type === 'symlink' ? followed({ ...found, path: at }, parents) : { ...found, path: at }
      checkTreeSize(entries.push(entry), 0)
      if (entry.type !== 'directory') continue
      parents.push(entry.location.toString())
      if (found.type === 'symlink') scan(entry.location.toString(), `${at}/`)
    }
  }
  scan(root, '')
  return entries
}

function followed(link: LocalEntry, parents: readonly string[]): LocalEntry {
  const refusal = (why: string) =>
    new UsageError(`Cannot follow the symlink ${plain(link.path)}: ${why}.`, 'Fix the symlink, or remove it.')
  if (!existsSync(link.location)) throw refusal('its target does not exist, is not accessible, or is a loop')
  const target = reading(link.path, () => realpathSync.native(link.location))
  const levelsUp = parents.toReversed().indexOf(target)
  if (levelsUp >= 0) return { ...link, target: '/..'.repeat(levelsUp).slice(1) || '.' }
  if (parents[0]?.startsWith(path.join(target, path.sep)))
    throw refusal(`${plain(target)} contains the uploaded directory`)
  const stats = reading(link.path, () => statSync(target))
  const exclusion = rules.exclusion(target.split(path.sep).slice(1).join('/'), stats.isDirectory())
  if (exclusion === 'key' || exclusion === 'credentials')
    throw refusal(`${plain(target)} may contain credentials`)
  const entry = { path: link.path, location: Buffer.from(target), ...metadataOf(stats) }
  if (stats.isDirectory()) return { ...entry, type: 'directory', bytes: 0 }
  if (stats.isFile()) return { ...entry, type: 'file', bytes: stats.size }
  throw refusal(`${plain(target)} is not a file or directory`)
}
