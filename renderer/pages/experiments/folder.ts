import { holdsKey, largestKeyFile, UploadRules } from '../../../contract/workload/upload-rules.ts'
import { t } from '../../messages/new-experiment.ts'

export interface PickedEntry {
  readonly path: string
  readonly file: Blob
  /** The modification time, in milliseconds since 1970. */
  readonly modified: number
}

export interface PickedFolder {
  readonly name: string
  readonly entries: readonly PickedEntry[]
  readonly bytes: number
  readonly skipped: number
  /** The files that are left out, by their top-level directory if they are in one. */
  readonly skippedNames: readonly string[]
}

interface PickedFile extends Blob {
  readonly name: string
  readonly lastModified: number
  readonly webkitRelativePath: string
}

/**
 * Selects the files to upload from a picked directory, applying the ignore rules. Returns undefined if no
 * files were picked.
 */
export async function folderOf(files: readonly PickedFile[]): Promise<PickedFolder | undefined> {
  if (!files.length) return undefined
  const name = files[0]?.webkitRelativePath.split('/')[0] ?? ''
  const byPath = new Map(
    files.map((file) => [file.webkitRelativePath.slice(name.length + 1) || file.name, file]),
  )
  const rules = await rulesOf(byPath)
  const entries: PickedEntry[] = []
  const skippedNames = new Set<string>()
  for (const [path, file] of byPath) {
    const isLeftOut =
      rules.exclusion(path, false) ?? (file.size <= largestKeyFile && holdsKey(await file.text()))
    if (isLeftOut) skippedNames.add(path.replace(/\/.*/, '/…'))
    else entries.push({ path, file, modified: file.lastModified })
  }
  entries.sort((a, b) => (a.path < b.path ? -1 : 1))
  return {
    name: name || (entries.length === 1 ? (entries[0]?.path ?? '') : t.files(entries.length)),
    entries,
    bytes: entries.reduce((sum, { file }) => sum + file.size, 0),
    skipped: files.length - entries.length,
    skippedNames: [...skippedNames],
  }
}

async function rulesOf(files: ReadonlyMap<string, Blob>): Promise<UploadRules> {
  let rules = new UploadRules('', (await files.get('.submarineignore')?.text()) ?? '')
  // A deeper file overrides the ones above it, so it comes later.
  for (const [path, file] of [...files].toSorted(([a], [b]) => a.length - b.length)) {
    const folder = /^(.*\/)?\.gitignore$/.exec(path)
    const isRead = folder && !(folder[1] && rules.exclusion(folder[1].slice(0, -1), true))
    if (isRead) rules = rules.withGitignore(folder[1] ?? '', await file.text())
  }
  return rules
}
