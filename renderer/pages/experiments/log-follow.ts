import type { ServerEvent } from '../../../contract/api/client.ts'
import type { LogLine } from '../../../contract/api/objects.ts'
import type { ProblemError } from '../../../contract/api/problem.ts'
import { problemFrom } from '../../api/client.ts'
import { backOff, type Sleep } from '../../api/retry.ts'
import { inTurns } from '../../api/connection-sharing.ts'

/** The state of a log stream: `reading`, `ended`, or the error that is being retried. */
export type LogStatus = 'reading' | 'ended' | ProblemError

/** The position from which an interrupted stream resumes. */
export interface LogPlace {
  /** The ID of the last event, which encodes each task's position. Absent if there are too many tasks. */
  readonly id: string | undefined
  /** Time of the last line. */
  readonly time: string
}

export interface LogPorts {
  open(after: LogPlace | undefined, signal: AbortSignal): AsyncIterable<ServerEvent<LogLine>>
  line(line: LogLine): void
  /** Nothing more will be written. */
  over(): boolean
  status(now: LogStatus): void
  sleep: Sleep
}

/** Read a log until it is over, resuming where a broken stream left off. Lines may come twice: the buffer drops them. */
export async function followLog(ports: LogPorts, signal: AbortSignal): Promise<void> {
  let place: LogPlace | undefined
  let failures = 0
  while (!signal.aborted) {
    const overBefore = ports.over()
    try {
      ports.status('reading')
      const open = (turn: AbortSignal) => ports.open(place, turn)
      for await (const { id, data } of overBefore ? open(signal) : inTurns(open, signal)) {
        if (signal.aborted) return
        failures = 0
        if (!data.live) place = { id, time: data.time }
        ports.line(data)
      }
      // The log is complete only if it had ended before this stream was opened.
      if (overBefore) return ports.status('ended')
    } catch (error) {
      if (signal.aborted) return
      const problem = problemFrom(error)
      ports.status(problem)
      if (problem.code === 'unauthenticated') return
      if (problem.code === 'not_found' && overBefore) return
    }
    await ports.sleep(backOff(failures++), signal)
  }
}
