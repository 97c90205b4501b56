import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { json } from 'node:stream/consumers'
import type { Command } from 'commander'
import { type ForwardedPort, portForwardProtocol } from '../../../contract/api/port-forward.ts'
import { type Problem, ProblemError } from '../../../contract/index.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import { tlsThrough } from '../../../client/ssh-tunnel.ts'
import type { Connection } from '../../connection/open.ts'
import { tlsOptions } from '../../../client/pool.ts'
import { describeFailure, UsageError } from '../../failure.ts'
import { connected, type Tool } from '../../tool.ts'
import { onlyRunning } from './exec.ts'
import { findRunning, findTask, preferSession } from '../experiments/resolve.ts'

/** Adds `port-forward`, which works like `kubectl port-forward`. */
export function portForwardVerb(parent: Command, tool: Tool): void {
  parent
    .command('port-forward <id> [ports...]')
    .usage('[options] <id> [[LOCAL:]REMOTE...]')
    .description('Forward local ports to an experiment, replica or session')
    .option('--task <task>', 'Task to use, such as worker-0 (required if several are running)')
    .option('--context <name>', 'Context to use (default: the current context)')
    .addHelpText(
      'after',
      '\nExamples:\n  submarine port-forward train 6006\n  submarine port-forward train 8080:80 :9000\n  submarine port-forward notebook',
    )
    .action((id: string, words: string[], options: { task?: string; context?: string }) => {
      const pairs = words.map(readPorts)
      return connected(tool, options, async (connection) => {
        if (!pairs.length) return forwardSession(tool, connection, id)
        const found = await findRunning(connection.client, await preferSession(connection.client, id))
        const task = options.task === undefined ? onlyRunning(found) : findTask(found, options.task)
        const body = { action: 'experiment:exec', object: { kind: 'experiment', id: found.id } } as const
        if (!(await connection.client.call('auth.can_i', { body })).allowed)
          throw new ProblemError('forbidden', `You need write access to ${found.name} to forward its ports.`)
        await forward(
          tool,
          pairs,
          (port) => connectToPort(connection, task.id, port),
          (address, port) =>
            tool.terminal.out(`Forwarding ${address} to port ${port} of ${taskName(task)}\n`),
        )
      })
    })
}

/** Serves a session on a free local port, which gives it a browser origin of its own. */
async function forwardSession(tool: Tool, connection: Connection, ref: string): Promise<void> {
  const { client } = connection
  const { id, name } = await client
    .call('sessions.get', { params: { session: ref } })
    .catch((error: unknown) => {
      if (!(error instanceof ProblemError) || error.code !== 'not_found') throw error
      throw new UsageError(error.message, 'For an experiment, add the ports to forward.')
    })
  const { url } = await client.call('sessions.open', { params: { session: id }, body: {} })
  const task = onlyRunning(await findRunning(client, id))
  const connect = (port: ForwardedPort) => connectToPort(connection, task.id, port)
  await forward(tool, [{ local: 0, remote: 'session' }], connect, (address) => {
    tool.terminal.err(`Forwarding session ${name} until you press Ctrl+C. This link works once:\n`)
    tool.terminal.out(`http://${address}${new URL(url).pathname}\n`)
  })
}

function readPorts(word: string): { local: number; remote: number } {
  const [, local, remote = ''] = /^(?:(\d*):)?(\d+)$/.exec(word) ?? []
  const ports = { local: Number(local ?? remote), remote: Number(remote) }
  if (ports.remote > 0 && Math.max(ports.local, ports.remote) < 65_536) return ports
  throw new UsageError(
    `Invalid port ${JSON.stringify(word)}.`,
    'Use REMOTE or LOCAL:REMOTE, with ports from 1 to 65535.',
  )
}

/** Listens until the task has ended or access is denied. Other failures end only one connection. */
export async function forward(
  { terminal }: Tool,
  pairs: readonly { local: number; remote: ForwardedPort }[],
  connect: (port: ForwardedPort) => Promise<Socket>,
  onListening: (address: string, port: ForwardedPort) => void,
): Promise<void> {
  const failed = Promise.withResolvers<unknown>()
  const servers = [] as Server[]
  const sockets = new Set<Socket>()
  const serve = async (socket: Socket, port: ForwardedPort) => {
    sockets.add(socket.on('error', () => undefined).once('close', () => sockets.delete(socket)))
    try {
      const remote = await connect(port)
      // With a closed socket, `pipeline` throws and leaves the other one open.
      if (socket.destroyed) remote.destroy()
      else pipeline(socket, remote, socket, () => undefined)
    } catch (error) {
      socket.destroy()
      if (error instanceof ProblemError && [401, 403, 404].includes(error.status)) failed.resolve(error)
      else terminal.err(describeFailure(error))
    }
  }
  try {
    for (const { local, remote } of pairs) {
      const server = createServer(
        { allowHalfOpen: true, noDelay: true },
        (socket) => void serve(socket, remote),
      )
      servers.push(server)
      await once(server.listen(local, '127.0.0.1'), 'listening').catch(({ code }: NodeJS.ErrnoException) => {
        throw new UsageError(
          `Cannot listen on local port ${local} (${code}).`,
          `Use LOCAL:${remote}, or :${remote} for any free port.`,
        )
      })
      onListening(`127.0.0.1:${(server.address() as AddressInfo).port}`, remote)
    }
    throw await failed.promise
  } finally {
    for (const server of servers) server.close()
    for (const socket of sockets) socket.destroy()
  }
}

/** Asks for the gateway each time, so that a new connection fails over to another agent. */
export async function connectToPort(
  { client, transport: { ca, ssh, token, publicOrigin } }: Connection,
  task: string,
  port: ForwardedPort,
): Promise<Socket> {
  const { url } = await client.call('gateway.get', {})
  const headers = { authorization: `Bearer ${token}`, connection: 'upgrade', upgrade: portForwardProtocol }
  const trust = tlsOptions(url, ca, publicOrigin)
  const via = ssh ? { createConnection: () => tlsThrough(ssh, new URL(url), trust) } : { agent: false }
  const options = { headers, timeout: 30_000, ...trust, ...via }
  const request = (url.startsWith('https:') ? https : http).get(`${url}/tasks/${task}/ports/${port}`, options)
  return new Promise((resolve, reject) => {
    request.on('timeout', () => request.destroy(new Error('timed out')))
    request.on('error', ({ message }) => reject(new Error(`Cannot reach the gateway at ${url}: ${message}.`)))
    request.on('upgrade', (_, socket, head) => {
      socket.allowHalfOpen = true
      socket.setTimeout(0).setNoDelay().setKeepAlive(true, 15_000).unshift(head)
      resolve(socket)
    })
    request.on('response', (response) => {
      const problem = (json(response) as Promise<Problem>).then(
        ({ code, detail, hint }) => new ProblemError(code, detail, { hint }),
      )
      problem.then(reject, reject)
    })
  })
}
