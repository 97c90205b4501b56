import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, existsSync, mkdirSync, openSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import http from 'node:http'
import { createServer } from 'node:net'
import path from 'node:path'
import { stopLeftover, recordProcess } from './leftover.ts'
import { writePrivately } from './private-file.ts'

export interface LocalAgent {
  readonly process: ChildProcess
  /** Plain HTTP on loopback: its password never leaves this computer. */
  readonly origin: string
  readonly password: string
  /** Whether tasks run in containers. */
  readonly docker: boolean
}

/**
 * Starts the agent of the local single-node cluster, and creates the cluster on first use. An agent left by a killed app is
 * stopped first. `program` is the command that runs the CLI.
 */
export async function startAgent(program: readonly string[], folder: string): Promise<LocalAgent> {
  const noted = path.join(folder, 'agent.pid')
  await stopLeftover(noted)
  const [tls = 0, plain = 0] = await freePorts(2)
  const data = path.join(folder, 'data')
  const isNew = !existsSync(path.join(data, 'identity.json'))
  const password = await passwordIn(path.join(folder, 'password'))
  const docker = await answersDocker()
  const args = [
    ...program.slice(1),
    'agent',
    'start',
    '--data',
    data,
    '--bind',
    `127.0.0.1:${tls}`,
    '--advertise',
    `127.0.0.1:${tls}`,
    '--gateway-port',
    '0',
    '--http-loopback',
    String(plain),
    ...(docker ? [] : ['--no-docker', '--process-runtime']),
    ...(isNew ? ['--create', '--cluster-name', 'this-computer'] : []),
  ]
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const log = openSync(path.join(folder, 'agent.log'), 'a', 0o600)
  const child = spawn(program[0] ?? '', args, {
    env: { ...process.env, SUBMARINE_ADMIN_PASSWORD: password },
    stdio: ['ignore', log, log],
    detached: true,
  })
  closeSync(log)
  if (child.pid !== undefined) recordProcess(noted, child.pid)
  // The caller reports the failure when the agent does not respond.
  child.on('error', () => undefined)
  return { process: child, origin: `http://127.0.0.1:${plain}`, password, docker }
}

/** Stops the agent, and kills it after 30 s. The agent itself stops the tasks that cannot outlive it. */
export async function stopAgent({ process: child }: LocalAgent): Promise<void> {
  if (hasExited(child)) return
  const gone = once(child, 'exit')
  child.kill('SIGTERM')
  // In a checkout, the agent is a grandchild process.
  const hard = setTimeout(() => process.kill(-(child.pid ?? 0), 'SIGKILL'), 30_000)
  await gone
  clearTimeout(hard)
}

/** Returns the last line of the agent's log, which usually says why it exited. */
export async function lastLogLine(folder: string): Promise<string> {
  const text = await readFile(path.join(folder, 'agent.log'), 'utf8').catch(() => '')
  return text.trim().split('\n').at(-1)?.slice(0, 300) ?? ''
}

export const hasExited = (child: ChildProcess): boolean =>
  child.pid === undefined || child.exitCode !== null || child.signalCode !== null

/** Returns the admin password of the local cluster, and generates it on first use. */
async function passwordIn(file: string): Promise<string> {
  const known = await readFile(file, 'utf8').catch(() => undefined)
  if (known !== undefined) return known
  const made = randomBytes(18).toString('base64url')
  await writePrivately(file, made)
  return made
}

/** Returns whether this user can reach Docker Engine. */
function answersDocker(socketPath = '/var/run/docker.sock'): Promise<boolean> {
  return new Promise((resolve) => {
    const request = http.get({ socketPath, path: '/_ping', timeout: 3_000 }, (answer) => {
      answer.resume()
      resolve(answer.statusCode === 200)
    })
    request.on('timeout', () => request.destroy())
    request.on('error', () => resolve(false))
  })
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'))
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const ports = servers.map((server) => (server.address() as { port: number }).port)
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return ports
}
