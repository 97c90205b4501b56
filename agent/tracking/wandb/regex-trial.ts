import { spawnSync } from 'node:child_process'
import { ProblemError } from '../../../contract/api/problem.ts'

// V8 compiles separately for Latin-1 and other strings, first to bytecode and then to machine code.
const program = String.raw`
  for (const [source, flags] of JSON.parse(fs.readFileSync(0, 'utf8'))) {
    const regex = new RegExp(source, flags)
    for (const text of ['a', 'a', '\u0100', '\u0100']) regex.test(text)
  }`

/**
 * Nothing can interrupt V8 while it compiles a regular expression, which can take minutes for a short one. A process with
 * one second of CPU time therefore tries it first. This blocks the thread. Throws ProblemError `too_large`.
 */
export function checkCompileTime(regexes: readonly RegExp[]): void {
  if (!regexes.length) return
  const { status, error } = spawnSync(
    '/bin/sh',
    ['-c', 'ulimit -c 0; ulimit -t 1; exec "$0" -e "$1"', process.execPath, program],
    {
      input: JSON.stringify(regexes.map(({ source, flags }) => [source, flags])),
      env: {},
    },
  )
  if (error) throw error
  if (status !== 0)
    throw new ProblemError('too_large', 'The $regex is too complex.', {
      hint: 'Use a simpler one, or filter the runs in Python.',
    })
}
