// Runs a command in a pseudo-terminal, so that tests can type keys, resize the window and read the screen.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { eventually } from '../cluster/lab.ts'

export interface Screen {
  /** Returns all output so far, including escape sequences. */
  readonly shown: () => string
  readonly type: (keys: string) => void
  readonly resize: (columns: number, rows: number) => Promise<void>
  readonly sees: (text: string | RegExp) => Promise<void>
  /** Exit code. */
  readonly ended: Promise<number | null>
  /** Signals the program that holds the terminal. SIGKILL is like closing its window. */
  readonly kill: (signal: NodeJS.Signals) => void
  readonly isRunning: () => Promise<boolean>
  /** Signals the command itself. */
  readonly signal: (signal: NodeJS.Signals) => Promise<void>
}

const quoted = (word: string) => `'${word.replaceAll("'", `'\\''`)}'`

/** Starts a command in a new terminal. The terminal's device name is stored in a file in `directory`. */
export async function startInTerminal(
  directory: string,
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<Screen> {
  const ttyFile = path.join(directory, `tty-${process.hrtime.bigint()}`)
  const command = `tty > ${quoted(ttyFile)}; echo $$ > ${quoted(`${ttyFile}.pid`)}; stty cols 100 rows 30; exec ${argv.map(quoted).join(' ')}`
  const child = spawn('script', ['--quiet', '--return', '--flush', '--command', command, '/dev/null'], {
    env: { ...env, TERM: 'xterm-256color', SHELL: '/bin/sh' },
  })
  let text = ''
  child.stdout.setEncoding('utf8').on('data', (more: string) => (text += more))
  child.stdin.on('error', () => undefined)
  const pid = async () => Number(await readFile(`${ttyFile}.pid`, 'utf8'))
  const has = (wanted: string | RegExp) =>
    typeof wanted === 'string' ? text.includes(wanted) : wanted.test(text)
  return {
    shown: () => text,
    type: (keys) => void child.stdin.write(keys),
    resize: async (columns, rows) => {
      const tty = (await readFile(ttyFile, 'utf8')).trim()
      await promisify(execFile)('stty', ['-F', tty, 'cols', String(columns), 'rows', String(rows)])
    },
    sees: (wanted) =>
      eventually(`${String(wanted)} on the screen`, () => has(wanted), 30).catch((error: unknown) => {
        throw new Error(`instead of ${String(wanted)}: ${JSON.stringify(text)}`, { cause: error })
      }),
    ended: once(child, 'close').then(([code]) => code as number | null),
    kill: (signal) => void child.kill(signal),
    isRunning: async () =>
      /^State:\s[^Z]/m.test(await readFile(`/proc/${await pid()}/status`, 'utf8').catch(() => '')),
    signal: async (signal) => {
      process.kill(await pid(), signal)
      // `script` stops itself when its command is stopped.
      if (signal === 'SIGCONT') child.kill(signal)
    },
  }
}
