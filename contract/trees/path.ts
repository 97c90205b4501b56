// A file name on Linux is any bytes except "/" and NUL. Trees store names as text that is safe in JSON, URLs and
// terminals: control characters, backslashes and the bytes of names that are not UTF-8 are written as %XX.

const escape = '%(?:[01][0-9A-F]|25|5C|7F|[89A-F][0-9A-F])'
const escapes = new RegExp(`(${escape})`)
/** A literal "%" is escaped only where it would be read as an escape, so that "100%.txt" keeps its name. */
const unsafeInText = new RegExp(`[\\u0000-\\u001f\\u007f\\\\]|(?=${escape})%`, 'g')
const unsafeInBytes = new RegExp(`[^\\u0020-\\u005b\\u005d-\\u007e]|(?=${escape})%`, 'g')

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
const encoder = new TextEncoder()

const percent = (char: string) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`

/** Returns the text form of a file name or link target. `decodeName` reverses it exactly. */
export function encodeName(name: Uint8Array | string): string {
  if (typeof name === 'string') return name.replace(unsafeInText, percent)
  try {
    return utf8.decode(name).replace(unsafeInText, percent)
  } catch {
    return String.fromCharCode(...name).replace(unsafeInBytes, percent)
  }
}

/** Returns the bytes of a name, path or link target. It never creates a "/" or a ".". */
export function decodeName(text: string): Uint8Array {
  if (!text.includes('%')) return encoder.encode(text)
  return Uint8Array.from(
    text
      .split(escapes)
      .flatMap((part, at) => (at % 2 ? [parseInt(part.slice(1), 16)] : [...encoder.encode(part)])),
  )
}

const slash = 0x2f

/** Orders paths by UTF-16 code units, with "/" lowest. A directory is then followed directly by its contents. */
export function comparePaths(a: string, b: string): number {
  for (let at = 0, end = Math.min(a.length, b.length); at < end; at++) {
    const left = a.charCodeAt(at)
    const right = b.charCodeAt(at)
    if (left !== right) return left === slash ? -1 : right === slash ? 1 : Math.sign(left - right)
  }
  return Math.sign(a.length - b.length)
}

/** Whether `path` is inside `directory`. The root is "". */
export const isBelow = (path: string, directory: string): boolean =>
  directory === '' ? path !== '' : path.startsWith(directory) && path[directory.length] === '/'

/** Returns the directory of a path, or "" at the top level. */
export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')))

export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1)
