import { readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import path from 'node:path'
import { projectorsOf } from '../../contract/hub/projectors.ts'
import { encodeName } from '../../contract/trees/path.ts'
import { largestKeyFile, UploadRules } from '../../contract/workload/upload-rules.ts'
import { UsageError } from '../failure.ts'
import { plain } from '../output/table.ts'
import { type LocalEntry, metadataOf, reading, scanDirectory, type ScanFilter } from './scan.ts'
import { scanFollowingLinks } from './follow-links.ts'

const rules = new UploadRules('', '')
/** Leaves out credentials and the directories of tools. Ignore files do not apply, because they usually list weights. */
const filter: ScanFilter = {
  enter: () => filter,
  accepts: (at, child) => at !== '.cache' && !rules.exclusion(at, child.isDirectory()),
}

/**
 * Lists a local model or dataset: one file, or a directory with its symlinks to files replaced by the files. `followLinks`
 * is the value of --follow-links, if the command has that option. Throws UsageError.
 */
export function scanModel(given: string, followLinks?: boolean): LocalEntry[] {
  const stats = statSync(given, { throwIfNoEntry: false })
  if (stats?.isFile()) return [fileAt(realpathSync(given), encodeName(path.basename(given)))]
  if (!stats?.isDirectory()) throw new UsageError(`Cannot read ${plain(given)}: no such file or directory.`)
  const root = realpathSync(snapshotOf(given))
  if (followLinks) return scanFollowingLinks(root, filter)
  const fix =
    followLinks === false ? 'Add --follow-links to upload its target' : 'Replace the symlink with a copy'
  return [...scanDirectory(root, filter)].map((entry) =>
    entry.type === 'symlink' ? followed(root, entry, fix) : entry,
  )
}

/** Lists the projector that belongs to a local GGUF file, if it has one. `notify` tells the user about the choice. */
export function scanProjector(given: string, notify: (text: string) => void): LocalEntry[] {
  const isFile = (file: string) => statSync(file, { throwIfNoEntry: false })?.isFile()
  if (!/\.gguf$/i.test(given) || !isFile(given)) return []
  const { dir, base } = path.parse(given)
  const [best] = projectorsOf(
    base,
    reading(dir, () => readdirSync(dir)),
  )
  if (!best || best.path === base || !isFile(path.join(dir, best.path))) return []
  if (!best.isCertain) {
    notify(
      `Skipping the projector ${plain(best.path)}, which may belong to another model. To use it, name it mmproj-${plain(base)}.\n`,
    )
    return []
  }
  notify(`Including the projector ${plain(best.path)}.\n`)
  const file = path.join(dir, best.path)
  return [followed(realpathSync(dir), fileAt(file, encodeName(best.path)), 'Replace the symlink with a copy')]
}

/** A repository in the Hugging Face cache has its files in `snapshots/COMMIT`, and the commit in `refs/main`. */
function snapshotOf(directory: string): string {
  if (!path.basename(directory).startsWith('models--')) return directory
  const ref = path.join(directory, 'refs', 'main')
  if (!statSync(ref, { throwIfNoEntry: false })) return directory
  return path.join(directory, 'snapshots', path.basename(readFileSync(ref, 'utf8').trim()))
}

function fileAt(location: string, at: string): LocalEntry {
  const stats = reading(at, () => statSync(location))
  return { path: at, type: 'file', bytes: stats.size, location: Buffer.from(location), ...metadataOf(stats) }
}

function followed(root: string, link: LocalEntry, fix: string): LocalEntry {
  const target = reading(link.path, () => realpathSync(link.location))
  const stats = statSync(target)
  const isInside = (target + path.sep).startsWith(root + path.sep)
  // A link in a downloaded model could point to one of the user's keys, which are small files.
  const isWeights = stats.size > largestKeyFile || path.basename(path.dirname(target)) === 'blobs'
  if (stats.isFile() && (isInside || isWeights)) return fileAt(target, link.path)
  if (isInside && !link.target?.startsWith('/')) return link
  throw new UsageError(
    `${plain(link.path)} is a symlink to ${plain(target)}, which is outside the uploaded directory.`,
    `${fix}, or remove it.`,
  )
}
