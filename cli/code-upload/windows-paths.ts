import path from 'node:path'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'

interface Uploaded {
  readonly root: string
  readonly entries: readonly { readonly path: string }[]
}

/** A path that may follow `--option=` or Hydra's `key=`. JSON and most patterns have characters that Windows forbids. */
const argument = /^([\w.+-]+=)?((?:[A-Za-z]:)?[^<>:"|?*]+)$/
const shellWord = /(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s;&|<>()])+/gs

/**
 * Rewrites the Windows paths in a command that name something in the upload, and prints each change. Warns of other
 * arguments that are clearly Windows paths. A command that is text is a line for a shell.
 */
export function withLinuxPaths(
  terminal: Pick<Terminal, 'err'>,
  command: string | string[],
  uploaded: Uploaded,
  workdir = '/code',
): string | string[] {
  function convert(word: string): string {
    const [, option = '', given = ''] = argument.exec(word) ?? []
    if (!/\\|^[A-Z]:\//.test(given)) return word
    const found = pathInTask(given, uploaded, workdir)
    if (found) terminal.err(`Using ${plain(found)} for the Windows path ${plain(given)}.\n`)
    else if (/^(\.\.?|[A-Za-z]:)[\\/][^.\\]{2}/.test(given))
      terminal.err(
        `warning: ${plain(given)} looks like a Windows path, but names nothing in the upload, so it is passed unchanged. Tasks run on Linux: use a relative path with "/".\n`,
      )
    return found ? option + found : word
  }
  if (typeof command !== 'string') return command.map(convert)
  return command.replace(shellWord, (word) => {
    const [, start = '', quote = '', inner = word] = /^([\w.+-]+=)?(['"])(.*)\2$/.exec(word) ?? []
    return start + quote + convert(inner) + quote
  })
}

function pathInTask(given: string, { root, entries }: Uploaded, workdir: string): string | undefined {
  const isAbsolute = /^[A-Za-z]:[\\/]/.test(given)
  const written = (isAbsolute ? `/code/${path.win32.relative(root, given)}` : given).replaceAll('\\', '/')
  // In a regular expression, `data\.` and `data\\` are escapes.
  if (/^\\|\\\\|\\\.$|[^.]\\\.+(\\|$)/.test(given)) return undefined
  const wanted = path.posix.relative('/code', path.posix.resolve('/code', workdir, written))
  if (!wanted || entries.some((one) => one.path === wanted)) return written
  // Windows ignores the case of names.
  const other = entries.find((one) => one.path.toLowerCase() === wanted.toLowerCase())
  return other && `/code/${other.path}${written.endsWith('/') ? '/' : ''}`
}
