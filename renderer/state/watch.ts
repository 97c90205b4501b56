import type { ServerEvent } from '../../contract/api/client.ts'
import type { WatchEvent } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { backOff, type Sleep } from '../api/retry.ts'
import { inTurns } from '../api/connection-sharing.ts'

/** The state of the watch stream. `lost` means that the agent is not responding and the console is retrying. */
export type Connection = 'connecting' | 'live' | 'lost'

export interface WatchPorts {
  /** Loads and shows the full state, and returns the resource version to watch from. */
  list(signal: AbortSignal): Promise<number>
  open(after: number, signal: AbortSignal): AsyncIterable<ServerEvent<WatchEvent>>
  change(event: WatchEvent): void
  connection(now: Connection): void
  sleep: Sleep
}

/** Idle timeout in ms. A host that loses power does not close its connections. */
const silenceLimit = 15_000

/**
 * Keeps one watch stream open until `signal` aborts or the login ends: resumes after the last version seen, lists
 * again when that version is no longer kept (410), backs off while nobody answers.
 */
export async function watchCluster(ports: WatchPorts, signal: AbortSignal): Promise<void> {
  let after: number | undefined
  let failures = 0
  while (!signal.aborted) {
    const attempt = new AbortController()
    const stop = () => attempt.abort()
    signal.addEventListener('abort', stop)
    let timer: ReturnType<typeof setTimeout> | undefined
    try {
      if (after === undefined) {
        after = await ports.list(attempt.signal)
        ports.connection('live')
      }
      timer = setTimeout(stop, silenceLimit)
      for await (const { id, data } of inTurns((turn) => ports.open(after!, turn), attempt.signal)) {
        if (signal.aborted) return
        clearTimeout(timer)
        timer = setTimeout(stop, silenceLimit)
        failures = 0
        ports.connection('live')
        ports.change(data)
        after = versionOf(id, data) ?? after
      }
    } catch (error) {
      if (signal.aborted) return
      if (error instanceof ProblemError && error.code === 'unauthenticated') return
      if (error instanceof ProblemError && error.code === 'watch_expired') after = undefined
      else ports.connection('lost')
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', stop)
    }
    await ports.sleep(backOff(failures++), signal)
  }
}

function versionOf(id: string | undefined, event: WatchEvent): number | undefined {
  if (event.kind === 'bookmark') return event.object.resource_version
  const version = Number(id)
  return id !== undefined && Number.isSafeInteger(version) ? version : undefined
}
