import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../../contract/api/client.ts'
import type { Task } from '../../../contract/api/objects.ts'
import { failedWith } from '../../../contract/api/problem.ts'
import { mayPass, ShellConnection } from '../../../contract/api/shell-client.ts'
import { detachedGraceSeconds, takenOver } from '../../../contract/workload/shells.ts'
import { describeFailure, Exit, exitCode, exitCodeOf } from '../../failure.ts'
import type { Terminal } from '../../terminal.ts'
import { ctrlC, inRawMode, terminalRequest, write } from './shell.ts'

/** The client has left, and the experiment must keep running. */
export class Detached extends Exit {}

const ctrlP = 0x10
const ctrlQ = 0x11
const grace = `${detachedGraceSeconds / 60} minutes`

/**
 * Undoes what a full-screen program may have set: alternate screen, hidden cursor, key and mouse modes, and colors. Mode
 * 1049 would also move the cursor to where an earlier program saved it.
 */
const resetModes = '\u001b[?1047l\u001b[?25h\u001b[?1;1000;1002;1003;1004;1006;2004l\u001b>\u001b[m'

/** Returns a filter for typed keys, which returns undefined at Ctrl-P Ctrl-Q. As in Docker, Ctrl-P waits for the next key. */
export function detachKeys(): (typed: Uint8Array) => Uint8Array | undefined {
  let isHeld = false
  return (typed) => {
    const keys: number[] = []
    for (const key of typed) {
      if (isHeld && key === ctrlQ) return undefined
      if (isHeld) keys.push(ctrlP)
      isHeld = !isHeld && key === ctrlP
      if (!isHeld) keys.push(key)
    }
    return Uint8Array.from(keys)
  }
}

/**
 * Connects this terminal to the command of an interactive task until the attempt ends, and reconnects for as long as it
 * takes. Throws Detached if the command may still be running, and ProblemError if the first request is refused.
 */
export async function attachTerminal(terminal: Terminal, client: Client, task: Task): Promise<void> {
  const experiment = task.workload
  const again = `To attach again within ${grace}: submarine attach ${experiment}`
  const left = new AbortController()
  const leave = (code: number, why = 'Detached.', next = 'After that, the experiment is stopped.') => {
    left.abort(new Detached(code, `\n${why}\n${again}\n${next}`.trimEnd()))
    shell.leave()
  }
  let isUp = true
  const onConnected = (now: boolean) => {
    if (now !== isUp)
      terminal.err(
        now ? 'Reconnected.\n' : `\nConnection lost. Reconnecting (press Ctrl-C to detach) …\n${again}\n`,
      )
    isUp = now
  }
  const connect = () => new ShellConnection({ client, experiment, task: task.id, onConnected })
  let shell = connect()
  const resumes = { shell: shell.id, since: 0 }
  terminal.err(`Press Ctrl-P Ctrl-Q to detach. ${again}\n`)
  // A refusal of the first request is final, but its loss is not.
  let opened: Promise<unknown> = shell.open({ program: 'main', ...terminalRequest() })
  await opened.catch((error: unknown) => (mayPass(error) ? undefined : Promise.reject(error as Error)))

  /** Follows one shell, and returns whether the attempt has ended. */
  const follow = async (): Promise<boolean> => {
    await opened
    onConnected(true)
    const { reason } = await shell.follow((_, bytes, at) => {
      resumes.since = at ?? resumes.since
      return write(process.stdout, bytes)
    })
    if (reason?.code === takenOver.code) leave(exitCode.conflict, `Detached. ${reason.message}`, '')
    if (reason?.code === 'forbidden') left.abort(new Detached(exitCode.auth, `\n${reason.message}`))
    return reason?.code === 'task_ended'
  }
  const hasEnded = async (): Promise<boolean> => {
    const { tasks } = await client.call('experiments.get', { params: { experiment }, signal: left.signal })
    return tasks[0]?.state !== 'Running' || tasks[0].attempt !== task.attempt
  }
  const onError = (error: unknown): false => {
    if (failedWith(error, 'precondition_failed'))
      leave(exitCode.conflict, `Detached. ${takenOver.message}`, '')
    else if (!mayPass(error) && !failedWith(error, 'conflict'))
      leave(exitCodeOf(error), describeFailure(error).trimEnd())
    return false
  }
  const filter = detachKeys()
  const onKeys = (typed: Buffer) => {
    const keys = filter(typed)
    if (!keys) leave(exitCode.ok)
    else if (!isUp && keys.includes(ctrlC)) leave(exitCode.unreachable)
    // Keys that are typed without a connection would run much later, and unseen.
    else if (isUp && keys.length) void shell.send(keys).catch(() => undefined)
  }
  const onResize = () => void shell.resize(terminalRequest().window).catch(() => undefined)
  await inRawMode({ onKeys, onResize, onSignal: () => leave(exitCode.interrupted) }, async () => {
    while (!(await follow().catch(onError)) && !left.signal.aborted) {
      // Input that the lost shell has not acknowledged is dropped, because the program may have received it.
      shell.leave()
      onConnected(false)
      if (await hasEnded().catch(onError)) return
      await sleep(500)
      if (left.signal.aborted) break
      shell = connect()
      opened = shell.open({ program: 'main', ...terminalRequest(), resumes })
    }
    shell.leave()
    if (!left.signal.aborted) return
    process.stdout.write(resetModes)
    throw left.signal.reason as Detached
  })
}
