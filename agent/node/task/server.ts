import { randomInt } from 'node:crypto'
import { stripVTControlCharacters } from 'node:util'
import { message } from '../../../contract/messages/cluster.ts'
import type { LogRecord } from '../../store/store.ts'
import { isFree } from '../ports/sockets.ts'
import { type Launch, StartFailure } from '../runtime.ts'
import type { Attempt } from './attempt.ts'
import type { RunnerContext } from './context.ts'

export const portTaken = (port: number) =>
  new StartFailure('port_taken', message('server.port_taken', { port }))

/** Gives the launch of a server its port and address. Throws StartFailure if its fixed port is taken. */
export async function withServer(launch: Launch, attempt: Attempt, context: RunnerContext): Promise<Launch> {
  if (!attempt.server) return launch
  const isOwn = (await context.runtime.hasOwnNetwork?.(launch.asks)) ?? false
  // After a restart of the agent, the port may be in use by this very attempt.
  const port = attempt.record.port ?? attempt.server.port ?? (await choosePort(context))
  if (attempt.record.port === undefined) {
    if (!isOwn && !(await isFree(port))) throw portTaken(port)
    await attempt.save({ port })
  }
  // On the host's network, any other address would let the LAN bypass the gateway.
  const host = isOwn ? '0.0.0.0' : '127.0.0.1'
  const fill = (text: string) => text.replaceAll('{host}', host).replaceAll('{port}', String(port))
  const env = Object.entries(launch.env).map(([name, value]) => [name, fill(value)] as const)
  return {
    ...launch,
    serverPort: port,
    command: launch.command.map(fill),
    entrypoint: launch.entrypoint?.map(fill),
    env: { ...Object.fromEntries(env), PORT: String(port) },
  }
}

/** Stays below Linux's ephemeral ports, one of which an outgoing connection could take while the model loads. */
async function choosePort({ records }: RunnerContext): Promise<number> {
  const chosen = new Set((await records.all()).map(({ port }) => port))
  for (;;) {
    const port = randomInt(20_000, 30_000)
    if (!chosen.has(port) && (await isFree(port))) return port
  }
}

/** Lines that name a cause, best first: a Python or Java exception, any error, a denied operation, any text. */
const causes = [/^[\w.]*(Error|Exception): /, /\b(error|fatal|panic)\b/i, /permission denied/i, /\p{L}/u]
/** Passwords in URLs, and words that are long enough to be tokens. */
const credentials = /(?<=:\/\/)[^\s/@]+(?=@)|(?<![\w-])(?=[\w-]*\d)[\w-]{32,}/g

/** Returns the log line that best explains why a server ended before it was ready, or why a build failed. API callers see it. */
export async function lastLogLine(attempt: Attempt, context: RunnerContext): Promise<string | undefined> {
  const { server, task, record } = attempt
  const isFailedBuild = attempt.workload.build && !attempt.savesOutputs
  if (!(server ?? isFailedBuild) || record.stopped || context.reports.current(task.id, task.attempt)?.server)
    return undefined
  const key = { task: task.id, attempt: task.attempt, kind: 'log' } as const
  const lines: string[] = []
  for await (const { value } of context.streams.read(key, { from: 0, tail: 200, follow: false, nodes: [] })) {
    const { l, n } = value as LogRecord
    const line = stripVTControlCharacters(l.slice(0, 1000))
      .replace(/[\p{C}\s]+/gu, ' ')
      .trim()
    if (n && !line.includes(`GET ${server?.health_path} `)) lines.push(line)
  }
  const best = causes.map((cause) => lines.slice(-15).findLast((line) => cause.test(line))).find(Boolean)
  return best?.replace(credentials, '***').slice(0, 300).toWellFormed()
}
