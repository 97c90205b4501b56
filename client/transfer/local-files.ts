// Saves files from Linux on a computer whose file system has other rules.
import { chmodSync, lstatSync, renameSync, symlinkSync } from 'node:fs'
import { encodeName } from '../../contract/trees/path.ts'

const isWindows = process.platform === 'win32'

/** One entry cannot be saved. The others still can. */
export class NotSaved extends Error {}

/**
 * Escapes what Windows forbids in a name from `encodeName`, or gives a meaning: drives, streams, devices, and a final dot
 * or space. See https://learn.microsoft.com/windows/win32/fileio/naming-a-file.
 */
export const windowsName = (name: string): string =>
  name.replace(
    /[<>:"|?*]|[. ]$|^(?=(?:con|prn|aux|nul|conin\$|conout\$|(?:com|lpt)[\d¹²³]) *(?:\.|$))./gi,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  )

/** Returns the name that a downloaded file gets on this computer. */
export const localName = (name: string): string => (isWindows ? windowsName(name) : name)

/** Returns a path on the cluster with "/" between its parts. Users of Windows may type backslashes. */
export const withSlashes = (given: string, platform = process.platform): string =>
  platform === 'win32' ? given.replaceAll('\\', '/') : given

/** Returns the same text for local paths that may be one file on macOS or Windows. */
export const foldedPath = (file: Buffer): string => file.toString().normalize().toLowerCase()

/** Renames a file, and replaces the target. Windows would refuse that for a read-only target. */
export function replaceFile(from: Buffer, to: Buffer): void {
  const old = isWindows ? lstatSync(to, { throwIfNoEntry: false }) : undefined
  if (old?.isFile() && !(old.mode & 0o200)) chmodSync(to, 0o666)
  renameSync(from, to)
}

/** Creates a symlink with an untrusted target. Throws NotSaved or a file system error. */
export function createSymlink(target: Buffer, at: Buffer): void {
  if (!isWindows) return symlinkSync(target, at)
  const text = encodeName(target)
  // Node opens the target to learn its type. For //HOST/SHARE, Windows would log in to that host as the user.
  if (text.startsWith('/')) throw new NotSaved(`the symlink points to ${text}, which is a path on Linux`)
  const names = text.split('/').map((name) => (/^\.\.?$/.test(name) ? name : windowsName(name)))
  try {
    symlinkSync(names.join('\\'), at)
    // Wine reports success without creating a link.
    lstatSync(at)
  } catch (cause) {
    if (!['EPERM', 'ENOENT'].includes((cause as NodeJS.ErrnoException).code ?? '')) throw cause
    throw new NotSaved(`the symlink to ${text} needs Developer Mode on Windows`, { cause })
  }
}
