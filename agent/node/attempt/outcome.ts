import os from 'node:os'
import type { StoredReason, Resources } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { TaskReport } from '../../state/commands.ts'
import type { Exit } from './runtime.ts'
import type { StopCause } from './records.ts'

export interface Outcome {
  readonly state: Extract<TaskReport['state'], 'Succeeded' | 'Failed' | 'Stopped'>
  readonly reason?: StoredReason
}

/** Returns the final state of an attempt and its reason. */
export function outcomeOf(
  exit: Exit,
  stopped: StopCause | null,
  limits: { readonly resources: Resources; readonly timeoutSeconds: number | null },
): Outcome {
  if (stopped === 'requested')
    return { state: 'Stopped', reason: { code: 'stopped', text: message('end.stopped') } }
  if (stopped === 'peer_failed')
    return {
      state: 'Stopped',
      reason: {
        code: 'peer_failed',
        text: message('end.peer_failed'),
      },
    }
  if (stopped === 'evicted')
    return { state: 'Stopped', reason: { code: 'evicted', text: message('end.evicted') } }
  if (stopped === 'lease') return failed('lease_expired', message('end.lease_expired'))
  if (stopped === 'host_shutdown' || stopped === 'host_restarted')
    return failed(stopped, message('end.host_shutdown'))
  if (stopped === 'timeout')
    return failed('timeout', message('end.timeout', { seconds: limits.timeoutSeconds ?? 0 }))
  if (exit.failure) return failed(exit.failure.code, exit.failure.text)
  if (exit.exitCode === 0) return { state: 'Succeeded' }
  if (exit.oomKilled) return failed('oom_killed', message('end.oom', { bytes: limits.resources.memory }))
  return failed('exit_code', exitText(exit.exitCode))
}

/** The error from a failed attempt's log, and advice about it. */
export interface Cause {
  readonly line?: string
  readonly hint?: Message | undefined
  /** Says why an exit with code 0 is a failure. */
  readonly ended?: Message
}

/** Adds the cause to a failure. A server that ended before it was ready has failed, even with code 0. */
export function withCause(
  outcome: Outcome,
  { line = '', hint, ...found }: Cause,
  isServer: boolean,
): Outcome {
  if (!line && !hint) return outcome
  const { reason } = outcome
  const ended = reason?.text ?? found.ended ?? message('endpoint.exited')
  const cause = ended.key === 'exit.code' ? { ...ended, args: { ...ended.args, isExplained: true } } : ended
  const text = message('server.last_line', { cause, line, ...(hint && { hint }) })
  // Python names the file in other permission errors, but does not name a failed bind.
  const isBindDenied =
    isServer &&
    /permission denied/i.test(line) &&
    /\b(bind|listen)\b|\[Errno 13\] Permission denied$/i.test(line)
  return failed(
    reason?.code ?? (found.ended ? 'step_not_run' : 'exit_code'),
    isBindDenied ? message('network.undeclared_port', { cause: text }) : text,
  )
}

function failed(code: string, text: Message): Outcome {
  return { state: 'Failed', reason: { code, text } }
}

/** Explains an exit code by the conventions of shells and engines. */
function exitText(code: number | null): Message {
  if (code === null) return message('exit.none')
  if (code === 126) return message('exit.not_executable')
  if (code === 127) return message('exit.not_found')
  const signal = Object.entries(os.constants.signals).find(([, number]) => number === code - 128)?.[0]
  if (signal) return message('exit.signal', { code, signal })
  return message('exit.code', { code })
}
