import { readFileSync } from 'node:fs'
import path from 'node:path'
import { plain } from '../output/table.ts'
import { type LocalEntry, reading } from '../transfer/scan.ts'

const maxScriptBytes = 1024 ** 2

/**
 * Warns of the shell scripts in a command that have CRLF. Such a job can succeed, and so get no hint, although the last
 * argument or file name of each line ends in a carriage return.
 */
export function crlfWarnings(
  command: string | string[],
  entries: readonly LocalEntry[],
  workdir = '/code',
): string {
  const words = typeof command === 'string' ? command.split(/[\s;&|'"()]+/) : command
  const scripts = words
    .filter((word) => /\.(sh|bash|slurm|sbatch)$/.test(word))
    .map((word) => path.posix.relative('/code', path.posix.resolve('/code', workdir, word)))
  return entries
    .filter(({ path: at, type, bytes }) => type === 'file' && bytes <= maxScriptBytes && scripts.includes(at))
    .filter(({ path: at, location }) => /^.*\r\n/.test(reading(at, () => readFileSync(location, 'latin1'))))
    .map(
      ({ path: at }) =>
        `warning: ${plain(at)} has Windows line endings (CRLF), which the shell reads as part of each command. Convert them to LF in your editor.\n`,
    )
    .join('')
}
