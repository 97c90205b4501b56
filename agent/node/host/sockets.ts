import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { open, readdir, readFile, readlink, stat } from 'node:fs/promises'
import { connect, createServer, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'

export type TaskSocket = Duplex & { readonly bytesRead: number }

export interface TaskNetwork {
  /** Set if the attempt runs elsewhere, and is reached only through its runtime. */
  readonly dial?: (port: number, signal?: AbortSignal) => Promise<TaskSocket>
  /** The attempt's IP address, or null if it shares the host's network. */
  readonly address: string | null
  /** A process in its network namespace, if one is known. */
  readonly pid?: number | undefined
  readonly isAlive: () => boolean
  readonly pids: () => Promise<readonly number[]>
}

/** A busy server whose backlog is full accepts a connection only when the kernel repeats the request. */
const connectMs = 10_000

/** Opens a TCP connection. `signal` has no effect once it is open. */
export async function dialTcp(host: string, port: number, signal?: AbortSignal): Promise<Socket> {
  const socket = connect({ host, port, noDelay: true }).on('error', () => undefined)
  const timer = setTimeout(() => socket.destroy(new Error('connection timed out')), connectMs)
  try {
    await once(socket, 'connect', signal && { signal })
    return socket
  } catch (error) {
    socket.destroy()
    if ((error as NodeJS.ErrnoException).code === 'ECONNREFUSED') (error as Error).message = refused
    throw error
  } finally {
    clearTimeout(timer)
  }
}

const refused = 'connection refused'

/** Connects to the loopback of its network namespace, and passes the unread socket to its parent. */
const helper = `const dial = (host, next) => {
  const socket = require('node:net').connect(+process.argv[1], host).pause()
  socket.on('connect', () => process.send('', socket)).on('error', () => next && dial(next))
}
dial('127.0.0.1', '::1')`

/** Helpers run one at a time, so that many connections cannot start many processes. */
let helpers: Promise<unknown> = Promise.resolve()

/** Connects to a port on a container's own loopback interface. Needs root and util-linux's `nsenter`. */
export function dialInside(network: TaskNetwork, port: number): Promise<Socket> {
  const socket = helpers.then(() => runHelper(network, port))
  helpers = socket.catch(() => undefined)
  return socket
}

async function runHelper({ pid, isAlive }: TaskNetwork, port: number): Promise<Socket> {
  const namespace = await open(`/proc/${pid}/ns/net`).catch(() => undefined)
  try {
    // Checked after opening, because an ended container's PID may belong to a process in the host's network.
    if (!namespace || !isAlive()) throw new Error(refused)
    const child = spawn('nsenter', ['--net=/proc/self/fd/4', process.execPath, '-e', helper, String(port)], {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc', namespace.fd],
      env: { PATH: process.env['PATH'] },
      cwd: '/',
      timeout: connectMs,
    })
    return await new Promise((resolve, reject) => {
      child.on('message', (_, socket: Socket) => resolve(socket.setNoDelay().on('error', () => undefined)))
      child.on('error', reject).on('disconnect', () => reject(new Error(refused)))
    })
  } finally {
    await namespace?.close()
  }
}

/** Returns whether a server could listen on a port of this host, by default on its loopback interface. */
export function isFree(port: number, host = '127.0.0.1'): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy())
    server.on('error', (error: NodeJS.ErrnoException) => resolve(error.code !== 'EADDRINUSE'))
    server.listen(port, host, () => server.close(() => resolve(true)))
  })
}

/** Returns `task` only if every socket that listens on a port of this host belongs to one of `pids` (see proc(5)). */
export async function listenerOf(port: number, pids: readonly number[]): Promise<'task' | 'other' | 'none'> {
  const [rows, held] = await Promise.all([socketRows('tcp', 'tcp6'), Promise.all(pids.map(heldBy))])
  const listeners = rows.filter(
    ([, local = '', , state]) => state === '0A' && parseInt(local.slice(-4), 16) === port,
  )
  const own = new Set(held.flat())
  if (!listeners.length || !own.size) return 'none'
  return listeners.every((row) => own.has(`socket:[${row[9]}]`) || own.has(`uid:${row[7]}`))
    ? 'task'
    : 'other'
}

/**
 * Returns the tasks whose sockets hold a TCP port of this host. Call it only after the port was found to be in use.
 * `tasks` has the process IDs of each task. The tables of proc_net(5) omit a socket that is only bound. Its task is not
 * returned, because a guess could stop another user's task.
 */
export async function tasksOnPort<T>(port: number, tasks: ReadonlyMap<T, readonly number[]>): Promise<T[]> {
  const onPort = (await socketRows('tcp', 'tcp6')).filter(
    ([, local = '']) => parseInt(local.slice(-4), 16) === port,
  )
  const sockets = new Set(onPort.map((row) => `socket:[${row[9]}]`))
  const holders: T[] = []
  for (const [task, pids] of tasks)
    if ((await Promise.all(pids.map(heldBy))).flat().some((file) => sockets.has(file))) holders.push(task)
  return holders
}

/** Returns the fields of each line of some socket tables. A kernel without IPv6 has no tables for it. */
async function socketRows(...names: string[]): Promise<string[][]> {
  const tables = await Promise.all(
    names.map((name) => readFile(`/proc/net/${name}`, 'latin1').catch(() => '')),
  )
  return tables.flatMap((table) => table.split('\n')).map((line) => line.trim().split(/\s+/))
}

/** Returns the open files of a process. An agent that is not root sees only the UID of another user's process. */
async function heldBy(pid: number): Promise<string[]> {
  const fds = await readdir(`/proc/${pid}/fd`).catch(() => undefined)
  if (fds) return Promise.all(fds.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => '')))
  return stat(`/proc/${pid}`).then(
    ({ uid }) => (uid ? [`uid:${uid}`] : []),
    () => [],
  )
}
