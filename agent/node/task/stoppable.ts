export interface Stoppable {
  readonly command: readonly string[]
  /** Whether SIGTERM must go to all processes, because a shell does not forward signals. */
  readonly toAll: boolean
}

const shell = /^(\/usr)?(\/bin\/)?(ba|da)?sh$/
/** Matches a script that traps SIGTERM or already uses `exec`. */
const takesCare = /\btrap\b.{0,1000}\b(SIG)?TERM\b|(^|[\s;&])exec\s+[a-z./$"']/i
/** A program with its arguments and redirections, over one line or continued ones. */
const oneProgram = /^([\w./-]+)(?: (?:\\\n|[<>]&|[^;&|()`\n])*)?$/
/** Shell keywords and built-ins, which `exec` cannot run (POSIX XCU 2.4, 2.15, 1.7, and common ones of Bash). */
const ofShells = new Set([
  ...[
    '.',
    'alias',
    'break',
    'cd',
    'command',
    'continue',
    'declare',
    'echo',
    'eval',
    'exec',
    'exit',
    'export',
  ],
  ...[
    'false',
    'getopts',
    'hash',
    'help',
    'jobs',
    'kill',
    'let',
    'printf',
    'pwd',
    'read',
    'readonly',
    'return',
  ],
  ...['set', 'shift', 'shopt', 'source', 'test', 'time', 'times', 'trap', 'true', 'type', 'ulimit', 'umask'],
  ...['unalias', 'unset', 'wait'],
  ...['builtin', 'compgen', 'dirs', 'mapfile', 'popd', 'pushd', 'readarray', 'typeset'],
])

/**
 * Rewrites a command so that it gets its grace period. A shell dies immediately on SIGTERM, which would end the task
 * while its program writes a checkpoint. A single program therefore replaces the shell and is the only one signalled,
 * as data loaders need. For a longer script, the shell waits for the running command and starts nothing else.
 */
export function stoppable(command: readonly string[]): Stoppable {
  const [program = '', option, script, ...words] = command
  if (!shell.test(program) || option !== '-c' || script === undefined || takesCare.test(script))
    return { command, toAll: false }
  const only = oneProgram.exec(script)?.[1]
  const toAll = only === undefined || ofShells.has(only)
  // On the script's first line, so that errors name the lines as they were written.
  const before = toAll ? "trap 'wait; exit 143' TERM; " : 'exec '
  return { command: [program, option, before + script, ...words], toAll }
}

/** `kill -0 -1` succeeds while the container has a process other than its init and this shell. */
const untilAllHaveEnded = `trap 'stopping=1' TERM; "$@"; code=$?
while [ -n "$stopping" ] && kill -0 -1 2>/dev/null; do sleep 0.1; done; exit $code`

/**
 * For an entrypoint that starts the command as its child and dies on SIGTERM. The signal goes to all processes, and
 * the container lives until those that the entrypoint left behind have ended.
 */
export const outlastWrapper = (command: readonly string[]): Stoppable => ({
  command: ['/bin/sh', '-c', untilAllHaveEnded, 'sh', ...command],
  toAll: true,
})
