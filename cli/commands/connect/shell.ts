import { once } from 'node:events'
import type { Client } from '../../../contract/api/client.ts'
import type { Task } from '../../../contract/api/objects.ts'
import { ShellConnection, type ShellEnd } from '../../../contract/api/shell-client.ts'
import type { ShellRequest, WindowSize } from '../../../contract/workload/shells.ts'
import { Exit, exitCode } from '../../failure.ts'
import type { Terminal } from '../../terminal.ts'

type Request = Partial<Pick<ShellRequest, 'command' | 'program'>>

export const ctrlC = 0x03

/** Runs a command in a task on this process's standard streams. It gets a terminal if stdin and stdout are one. */
export function runShell(
  terminal: Terminal,
  client: Client,
  task: Task,
  request: Request,
): Promise<ShellEnd> {
  const link = { isUp: true }
  const onConnected = (isUp: boolean) => {
    link.isUp = isUp
    terminal.err(isUp ? 'Reconnected.\r\n' : 'Connection lost. Reconnecting (press Ctrl-C to exit) …\r\n')
  }
  const shell = new ShellConnection({ client, experiment: task.workload, task: task.id, onConnected })
  return isOnTerminal() ? interactive(shell, request, link) : piped(shell, request)
}

/** Connects the local terminal to the task's. Every key is sent, including Ctrl-C. */
async function interactive(
  shell: ShellConnection,
  request: Request,
  link: { readonly isUp: boolean },
): Promise<ShellEnd> {
  await shell.open({ ...request, ...terminalRequest() })
  const onKeys = (bytes: Buffer) => {
    if (!link.isUp && bytes.includes(ctrlC)) shell.leave()
    else void shell.send(bytes).catch(() => undefined)
  }
  const onResize = () => void shell.resize(terminalRequest().window).catch(() => undefined)
  try {
    return await inRawMode({ onKeys, onResize, onSignal: () => shell.leave() }, () =>
      shell.follow((_, bytes) => write(process.stdout, bytes)),
    )
  } catch (error) {
    if (!link.isUp)
      throw new Exit(exitCode.unreachable, 'Connection lost. The remote shell will be closed automatically.')
    throw error
  }
}

export const isOnTerminal = (): boolean => process.stdin.isTTY && process.stdout.isTTY

/** Returns the current size and the type of the local terminal. */
export const terminalRequest = (): { window: WindowSize; term: string } => ({
  window: { columns: process.stdout.columns || 80, rows: process.stdout.rows || 24 },
  term: process.env.TERM ?? 'xterm-256color',
})

interface TerminalListeners {
  readonly onKeys: (bytes: Buffer) => void
  readonly onResize: () => void
  /** Called on SIGINT, SIGTERM and SIGHUP. */
  readonly onSignal: () => void
}

/** Runs a job with the local terminal in raw mode. */
export async function inRawMode<T>(
  { onKeys, onResize, onSignal }: TerminalListeners,
  job: () => Promise<T>,
): Promise<T> {
  const { stdin, stdout } = process
  stdin.setRawMode(true)
  stdin.on('data', onKeys)
  stdout.on('resize', onResize)
  process.once('SIGTERM', onSignal).once('SIGHUP', onSignal).once('SIGINT', onSignal)
  try {
    return await job()
  } finally {
    process.off('SIGTERM', onSignal).off('SIGHUP', onSignal).off('SIGINT', onSignal)
    stdin.off('data', onKeys)
    stdout.off('resize', onResize)
    // This fails if the terminal has been closed.
    stdin.once('error', () => undefined).setRawMode(false)
    stdin.pause()
  }
}

/** Passes stdin, stdout and stderr unchanged. Ctrl-C ends the command. */
async function piped(shell: ShellConnection, request: Request): Promise<ShellEnd> {
  const { stdin, stdout, stderr } = process
  await shell.open({ ...request, window: null })
  let closing: Promise<void> | undefined
  const interrupt = () => void (closing = shell.close())
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt)
  const feeding = feed(shell, request)
  feeding.catch(() => undefined)
  try {
    const end = await shell.follow((stream, bytes) => write(stream === 'stdout' ? stdout : stderr, bytes))
    return closing ? { ...end, exit_code: exitCode.interrupted } : end
  } catch (error) {
    if (closing) throw new Exit(exitCode.interrupted)
    throw error
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt)
    stdin.destroy()
    // The request must finish before the connection is closed, or it would be retried.
    await closing
  }
}

async function feed(shell: ShellConnection, { program }: Request): Promise<void> {
  const { stdin } = process
  // With redirected output, only `run -i` reads the keyboard. Any other command would seem to hang.
  if (!stdin.isTTY || program === 'main') for await (const chunk of stdin) await shell.send(chunk as Buffer)
  await shell.endInput()
}

export async function write(to: NodeJS.WriteStream, bytes: Uint8Array): Promise<void> {
  if (!to.write(bytes)) await once(to, 'drain')
}
