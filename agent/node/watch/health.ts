import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { AttemptPorts } from '../attempt/task-ports.ts'
import type { Found } from '../attempt/runtime.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { portTaken } from '../launch/server.ts'
import { endpointOf, revisionOf } from '../../state/resources/endpoints.ts'
import { askContext } from './server-context.ts'
import { Loading } from './loading.ts'

const maxFailedProbes = 3

/** Probes the server of a running attempt, publishes whether it is ready, and ends the attempt if it stays unready. */
export async function watchHealth(
  attempt: Attempt,
  found: Found,
  ports: AttemptPorts,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  const { server, record } = attempt
  const { port = server?.port } = record
  if (!server || port === undefined) return
  const health = new Health(attempt, ports, context, { ...server, port })
  const probing = AbortSignal.any([signal, ports.refusing])
  const failure = record.violation ?? (await health.untilFailure(found, probing).catch(() => undefined))
  // The state shows every other kind of stop, so gateways know of it already.
  if (attempt.record.stopped === 'timeout') await health.publish(false)
  if (!failure || attempt.record.stopped) return
  await attempt.remember({ violation: failure })
  for (; !signal.aborted; await delay(context.timing.retry, undefined, { signal }))
    await context.runtime.stop(found, 0).catch(() => undefined)
}

type Target = NonNullable<Attempt['server']> & { readonly port: number }

class Health {
  readonly #attempt: Attempt
  readonly #ports: AttemptPorts
  readonly #context: RunnerContext
  readonly #server: Target

  constructor(attempt: Attempt, ports: AttemptPorts, context: RunnerContext, server: Target) {
    this.#attempt = attempt
    this.#ports = ports
    this.#context = context
    this.#server = server
    if (attempt.task.server) ports.serverPort = server.port
  }

  /** Resolves to the reason why the attempt must fail. Rejects only when `signal` aborts. */
  async untilFailure(found: Found, signal: AbortSignal): Promise<StoredReason> {
    const failure = this.#ports.serverPort ? undefined : await this.#untilReady(found, signal)
    if (failure) return failure
    const { probe, unready } = this.#context.timing
    for (let failed = 0, readyAt = this.#attempt.clock(); ; await delay(probe, undefined, { signal })) {
      const result = await this.#probe(signal)
      failed = result ? failed + 1 : 0
      if (failed <= maxFailedProbes) readyAt = this.#attempt.clock()
      if (!result || failed >= maxFailedProbes) await this.publish(!result)
      if (result && this.#attempt.clock() - readyAt > unready) {
        const args = { path: this.#server.health_path, seconds: unready / 1000, result }
        return { code: 'unhealthy', text: message('server.unhealthy', args) }
      }
    }
  }

  /** Returns false if the cluster did not take the change, as when it has no leader. */
  async publish(ready: boolean): Promise<boolean> {
    const { cluster, reports, node } = this.#context
    const { id: task, attempt } = this.#attempt.task
    if ((reports.current(task, attempt)?.server?.ready ?? false) === ready) return true
    const context = ready && (await this.#modelContext())
    const command = {
      type: 'task.server',
      task,
      attempt,
      port: this.#server.port,
      ready,
      ...(context && { context }),
    } as const
    return cluster.propose(command, { kind: 'node', node }).then(
      () => true,
      () => false,
    )
  }

  /** Returns the context length of a replica that speaks OpenAI's API, in tokens. */
  async #modelContext(): Promise<number | undefined> {
    const state = this.#context.cluster.state()
    const { replica } = this.#attempt.workload
    const row = replica && endpointOf(state, replica.endpoint)
    const isModel = row && revisionOf(row, replica.revision)?.template.protocols.includes('openai')
    if (!isModel) return undefined
    return askContext((signal) => this.#ports.dial(this.#server.port, signal))
  }

  async #untilReady(found: Found, signal: AbortSignal): Promise<StoredReason | undefined> {
    const { port, health_path: path, start_seconds } = this.#server
    const loading = new Loading(this.#attempt, found, this.#context)
    const over = new AbortController()
    using _ = { [Symbol.dispose]: () => over.abort() }
    void loading.report(over.signal)
    for (;;) {
      const result = await this.#probe(signal)
      const listener = result ? 'none' : await this.#ports.listenerOf(port)
      if (listener === 'other') return portTaken(port).reason
      if (listener === 'task') break
      const seconds = await loading.exceeded(start_seconds)
      if (seconds !== undefined) {
        const args = { path, port, seconds, result: result ?? 'answered by an unknown process' }
        return { code: 'not_ready', text: message('server.not_ready', args) }
      }
      // A start is noticed within 25 ms, or a hundredth of its duration.
      await delay(Math.min(Math.max(loading.ageMs / 100, 25), 1000), undefined, { signal })
    }
    this.#ports.serverPort = port
    while (!(await this.publish(true))) await delay(200, undefined, { signal })
    return undefined
  }

  /**
   * Returns what is wrong, if anything. A single-threaded server answers only between requests, so the probe waits
   * much longer while other connections are open, and for as long as they carry data.
   */
  async #probe(signal: AbortSignal): Promise<string | undefined> {
    await this.#attempt.untilResumed(signal)
    signal.throwIfAborted()
    const { probeTimeout, busy } = this.#context.timing
    const over = new AbortController()
    const abort = () => over.abort()
    let sent = this.#ports.sent
    let idleMs = 0
    const timer = setInterval(() => {
      const now = this.#ports.sent
      idleMs = now === sent ? idleMs + probeTimeout : 0
      sent = now
      if (idleMs >= (now === undefined ? probeTimeout : busy)) abort()
    }, probeTimeout)
    signal.addEventListener('abort', abort)
    try {
      const status = await this.#status(over.signal)
      return status < 400 ? undefined : `HTTP ${status}`
    } catch (error) {
      signal.throwIfAborted()
      return over.signal.aborted ? 'no response' : (error as Error).message
    } finally {
      clearInterval(timer)
      signal.removeEventListener('abort', abort)
    }
  }

  async #status(signal: AbortSignal): Promise<number> {
    const { port, health_path: path } = this.#server
    const socket = await this.#ports.dial(port, signal)
    try {
      const request = get({ createConnection: () => socket, port, path }).on('error', () => undefined)
      const [response] = (await once(request, 'response', { signal })) as [IncomingMessage]
      // Servers log an error if a response is cut off, so a short body is read.
      response.on('error', () => undefined).on('data', () => socket.bytesRead > 65_536 && socket.destroy())
      setTimeout(() => socket.destroy(), 1000).unref()
      return response.statusCode ?? 500
    } catch (error) {
      socket.destroy()
      throw error
    }
  }
}
