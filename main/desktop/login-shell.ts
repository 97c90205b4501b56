// The Dock and launchers start programs without the variables that the user's shell sets.
import { spawn } from 'node:child_process'
import path from 'node:path'
import { createInterface } from 'node:readline'
import type { Report } from './failures.ts'

const mark = 'submarine-env\t'
/** Every shell, including fish and tcsh, passes single quotes on unchanged. */
const command = `/bin/sh -c 'printf "\\n%s\\t%s\\t%s\\n" submarine-env "$PATH" "$SSH_AUTH_SOCK"'`

/**
 * Copies the login shell's PATH and SSH_AUTH_SOCK to `env` in the background, unless a terminal started the app. Returns a
 * function that waits for this, at most twice `timeoutMs`. Its first call reports a failure.
 */
export function adoptLoginShell(
  env: NodeJS.ProcessEnv,
  report: Report,
  timeoutMs = 5000,
): () => Promise<void> {
  const { SHELL: shell, TERM: terminal = 'dumb' } = env
  if (!shell || process.platform === 'win32' || !['dumb', 'linux'].includes(terminal))
    return () => Promise.resolve()
  const adopted = ask(shell, ['-i'], env, timeoutMs)
    // The files of an interactive shell can wait for input, or start tmux.
    .catch(() => ask(shell, [], env, timeoutMs))
    .then(([, PATH = '', socket]) => {
      env['PATH'] = [...new Set(`${PATH}:${env['PATH'] ?? ''}`.split(':'))].filter(Boolean).join(':')
      if (socket) env['SSH_AUTH_SOCK'] = socket
    })
  adopted.catch(() => undefined)
  const advice = 'Your SSH agent and ProxyCommand programs may not be found. Start the app from a terminal.'
  let reported: Promise<void> | undefined
  return () => (reported ??= adopted.catch((error: unknown) => void report(advice, error)))
}

function ask(shell: string, flags: string[], env: NodeJS.ProcessEnv, timeout: number): Promise<string[]> {
  // A leading dash asks for a login shell. tcsh accepts -l only as its sole argument.
  const options = {
    argv0: `-${path.basename(shell)}`,
    env,
    detached: true,
    timeout,
    killSignal: 'SIGKILL',
  } as const
  const child = spawn(shell, [...flags, '-c', command], { ...options, stdio: ['ignore', 'pipe', 'ignore'] })
  return new Promise<string[]>((resolve, reject) => {
    // A program that the shell starts in the background can hold the pipe open.
    createInterface(child.stdout).on('line', (line) => line.startsWith(mark) && resolve(line.split('\t')))
    const fail = () => reject(new Error(`${shell} did not print its environment within ${timeout / 1000} s.`))
    child.on('error', reject).on('close', fail)
    setTimeout(fail, timeout).unref()
  }).finally(() => child.stdout.destroy())
}
