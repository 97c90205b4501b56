// Writes the difference between two versions of a file in the format of `git diff`.
import { formatPatch, structuredPatch } from 'diff'

/** Larger files, and those beyond the total, are only named. */
export const patchLimits = { fileBytes: 1024 ** 2, totalBytes: 4 * 1024 ** 2 } as const

export interface FileVersion {
  readonly mode: number
  /** Undefined if the file is too large to read. */
  readonly content: Uint8Array | undefined
  /** The content is then the target. */
  readonly isSymlink?: boolean
}

/** Comparing takes quadratic time in the number of changed lines. */
const maxEditLength = 5000

function textOf(file: FileVersion | undefined): string | undefined {
  if (!file) return ''
  if (!file.content || file.content.includes(0)) return undefined
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(file.content)
  } catch {
    return undefined
  }
}

const gitMode = (file?: FileVersion) =>
  file && (file.isSymlink ? '120000' : file.mode & 0o100 ? '100755' : '100644')

/** `before` is undefined for a new file, and `after` for a deleted one. A file without a patch gets a comment, which `git apply` skips. */
export function filePatch(path: string, before?: FileVersion, after?: FileVersion): string {
  const oldText = textOf(before)
  const newText = textOf(after)
  const oldName = before ? `a/${path}` : '/dev/null'
  const newName = after ? `b/${path}` : '/dev/null'
  const options = { context: 3, maxEditLength: before && after ? maxEditLength : Infinity }
  const patch =
    oldText !== undefined &&
    newText !== undefined &&
    structuredPatch(oldName, newName, oldText, newText, undefined, undefined, options)
  const change = before ? (after ? 'Changed' : 'Deleted') : 'New'
  if (!patch) return `# ${change} file, not shown (binary or too large): ${JSON.stringify(path)}\n`
  const modes = { oldMode: gitMode(before), newMode: gitMode(after) }
  const changedModes = modes.oldMode === modes.newMode ? {} : (modes as Record<string, string>)
  return formatPatch({ ...patch, ...changedModes, isGit: true, isCreate: !before, isDelete: !after })
}
