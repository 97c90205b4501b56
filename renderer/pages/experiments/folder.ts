import pMap from 'p-map'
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
export async function folderOf(
  files: readonly PickedFile[],
  pruned: readonly string[] = [],
): Promise<PickedFolder | undefined> {
  if (!files.length) return undefined
  const name = files[0]?.webkitRelativePath.split('/')[0] ?? ''
  const byPath = new Map(
    files.map((file) => [file.webkitRelativePath.slice(name.length + 1) || file.name, file]),
  )
  const rules = await rulesOf(byPath)
  const entries: PickedEntry[] = []
  const skippedNames = new Set(pruned)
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
    skipped: files.length - entries.length + pruned.length,
    skippedNames: [...skippedNames],
  }
}

/** Lists a dropped directory for `folderOf`. Excluded directories can be huge, so they are not entered. */
export async function droppedFolder(root: FileSystemDirectoryEntry, onFile: () => void) {
  const files: PickedFile[] = []
  const pruned: string[] = []
  async function walk(directory: FileSystemDirectoryEntry, base: string, inherited?: UploadRules) {
    const entries = await entriesOf(directory.createReader())
    const textOf = async (name: string) => {
      const entry = entries.find((one) => one.isFile && one.name === name)
      return entry ? (await fileOf(entry)).text() : ''
    }
    const above = inherited ?? new UploadRules('', await textOf('.submarineignore'))
    const gitignore = await textOf('.gitignore')
    const rules = gitignore ? above.withGitignore(base, gitignore) : above
    const visit = async (entry: FileSystemEntry) => {
      const path = base + entry.name
      if (entry.isFile) {
        const value = `${root.name}/${path}`
        files.push(Object.defineProperty(await fileOf(entry), 'webkitRelativePath', { value }))
        onFile()
      } else if (rules.exclusion(path, true)) pruned.push(`${path}/…`)
      else await walk(entry as FileSystemDirectoryEntry, `${path}/`, rules)
    }
    // Each entry costs a round trip to the browser's main process.
    await pMap(entries, visit, { concurrency: 16 })
  }
  await walk(root, '')
  return folderOf(files, pruned)
}

const fileOf = (entry: FileSystemEntry) =>
  new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject))

/** A reader returns at most 100 entries per call. */
async function entriesOf(reader: FileSystemDirectoryReader): Promise<FileSystemEntry[]> {
  const batch = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject))
  return batch.length ? batch.concat(await entriesOf(reader)) : batch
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
