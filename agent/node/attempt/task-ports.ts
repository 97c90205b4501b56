import { ProblemError } from '../../../contract/index.ts'
import { attemptKey } from './key.ts'
import {
  dialInside,
  dialTcp,
  listenerOf,
  tasksOnPort,
  type TaskSocket,
  type TaskNetwork,
} from '../host/sockets.ts'

export const notRunning = (task: string) =>
  new ProblemError('conflict', `Task ${task} is not running, or is being stopped.`)

/** The refusal of a connection or command, which a paused task would leave unanswered. */
export const taskPaused = (task: string) =>
  new ProblemError('task_paused', `Task ${task} is paused, because its node has no contact with a leader.`)

/** Takes a new connection away, and returns what stands for it while it is open. */
export type Replace = (socket: TaskSocket) => TaskSocket

/** The ports of the attempts that run on this node. */
export class TaskPorts {
  readonly #attempts = new Map<string, AttemptPorts>()

  /** Accepts connections to an attempt until `signal` aborts. */
  add(task: string, attempt: number, ports: AttemptPorts, signal: AbortSignal): void {
    const key = attemptKey(task, attempt)
    this.#attempts.set(key, ports)
    signal.addEventListener('abort', () => {
      this.#attempts.delete(key)
      ports.close()
    })
  }

  has(task: string, attempt: number): boolean {
    return this.#attempts.has(attemptKey(task, attempt))
  }

  /** Ends the attempts that hold a TCP port of the host, because the agent needs it. */
  async evictFrom(port: number): Promise<void> {
    const found = await Promise.allSettled(
      [...this.#attempts.values()].map(async (one) => [one, await one.hostPids()] as const),
    )
    // An attempt that cannot be located has just ended.
    const pids = new Map(found.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : [])))
    for (const attempt of await tasksOnPort(port, pids)) await attempt.evict?.(port)
  }

  /** Connects to a port of an attempt. Throws ProblemError `conflict` or `task_paused`, or the signal's abort reason. */
  async connect(
    task: string,
    attempt: number,
    port: number,
    signal?: AbortSignal,
    replace?: Replace,
  ): Promise<TaskSocket> {
    const ports = this.#attempts.get(attemptKey(task, attempt))
    if (ports?.isPaused) throw taskPaused(task)
    if (ports?.isSuspended) throw new ProblemError('conflict', `Task ${task} is suspended.`)
    const socket = await ports?.connect(port, signal, replace).catch((cause: Error) => {
      signal?.throwIfAborted()
      throw new ProblemError('conflict', `Cannot connect to port ${port} of ${task}: ${cause.message}.`, {
        hint: 'Check that a program in the task listens on this port.',
      })
    })
    if (!socket) throw notRunning(task)
    return socket
  }
}

/** The connections to one running attempt. */
export class AttemptPorts {
  /** The port of the attempt's server, once it has been ready. */
  serverPort: number | undefined
  /** Ends the attempt because it holds a port of the agent. */
  evict: ((port: number) => Promise<void>) | undefined
  readonly #locate: () => Promise<TaskNetwork>
  readonly #sockets = new Set<TaskSocket>()
  readonly #refusing = new AbortController()
  #network: TaskNetwork | undefined
  #onIdle = () => {}
  #isPaused = false
  #isSuspended = false

  constructor(locate: () => Promise<TaskNetwork>) {
    this.#locate = locate
  }

  /** Aborts when the attempt stops accepting connections. */
  get refusing(): AbortSignal {
    return this.#refusing.signal
  }

  /** The bytes that the attempt has sent on its open connections, or undefined if there is none. */
  get sent(): number | undefined {
    return this.#sockets.size ? [...this.#sockets].reduce((sum, one) => sum + one.bytesRead, 0) : undefined
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** Closes the open connections, whose clients would otherwise wait for the whole pause. */
  pause(): void {
    this.#isPaused = true
    for (const socket of this.#sockets) socket.destroy()
  }

  resume(): void {
    this.#isPaused = false
  }

  get isSuspended(): boolean {
    return this.#isSuspended
  }

  /** Like `pause`. A lease can expire and be renewed during a suspension. */
  suspend(): void {
    this.#isSuspended = true
    for (const socket of this.#sockets) socket.destroy()
  }

  restore(): void {
    this.#isSuspended = false
  }

  /** Resolves to undefined if the attempt is being stopped. */
  async connect(port: number, signal?: AbortSignal, replace?: Replace): Promise<TaskSocket | undefined> {
    if (this.refusing.aborted) return undefined
    const opened = await (port === this.serverPort ? this.dial(port, signal) : this.#dialAny(port, signal))
    if (this.refusing.aborted) return void opened.destroy()
    const socket = replace?.(opened) ?? opened
    this.#sockets.add(socket)
    return socket.once('close', () => {
      this.#sockets.delete(socket)
      if (!this.#sockets.size) this.#onIdle()
    })
  }

  /** Connects to the attempt's address. The connection does not delay a drain. */
  async dial(port: number, signal?: AbortSignal): Promise<TaskSocket> {
    const network = await this.#located()
    if (network.dial) return network.dial(port, signal)
    const socket = await dialTcp(network.address ?? '127.0.0.1', port, signal)
    // The address of a container that has just ended may be another user's already.
    if (network.isAlive()) return socket
    socket.destroy()
    throw new Error('the task has ended')
  }

  /** Returns whose processes listen on a port of the attempt's network. */
  async listenerOf(port: number): Promise<'task' | 'other' | 'none'> {
    const network = await this.#located()
    return network.address || network.dial ? 'task' : listenerOf(port, await network.pids())
  }

  /** Returns the attempt's processes if they are on the host's network. */
  async hostPids(): Promise<readonly number[]> {
    const network = await this.#located()
    return network.address ? [] : network.pids()
  }

  /** Refuses new connections, and waits like `untilIdle`. */
  async drain(ms: number, signal: AbortSignal): Promise<void> {
    this.#refusing.abort()
    await this.untilIdle(ms, signal)
  }

  /** Resolves when the open connections have closed, after `ms`, or when `signal` aborts. */
  async untilIdle(ms: number, signal: AbortSignal): Promise<void> {
    if (!this.#sockets.size || signal.aborted) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, ms)
    this.#onIdle = resolve
    signal.addEventListener('abort', () => resolve())
    await promise
    clearTimeout(timer)
  }

  close(): void {
    this.#refusing.abort()
    // The task's last bytes may still be on its way to the client.
    for (const socket of this.#sockets) setTimeout(() => socket.destroy(), 1000).unref()
  }

  async #dialAny(port: number, signal?: AbortSignal): Promise<TaskSocket> {
    const network = await this.#located()
    // The agent is root, so it must not lend its connections to the host's other services.
    if ((await this.listenerOf(port)) !== 'task') throw new Error('no process of the task listens on it')
    return this.dial(port, signal).catch((error: NodeJS.ErrnoException) => {
      if (network.dial || error.code !== 'ECONNREFUSED') throw error
      return network.address ? dialInside(network, port) : dialTcp('::1', port, signal)
    })
  }

  async #located(): Promise<TaskNetwork> {
    return (this.#network ??= await this.#locate())
  }
}
