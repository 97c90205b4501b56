import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { createServer } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { amd, nvidia } from '../../agent/node/host/detect/gpus.ts'
import { type Client, createClient, ProblemError } from '../../contract/index.ts'
import type { Engine } from './engine.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const names = ['sub-1', 'sub-2', 'sub-3'] as const

const restartDelayMs = 60_000
/** The API and the gateway over TLS, then both over plain HTTP. */
const portsPerAgent = 4

export interface Fleet {
  readonly address: string
  readonly user: string
  readonly password: string
  readonly client: Client
  readonly demoFile: string
  logIn(user: string, password: string): Promise<Client>
  /** Stops the endpoints and experiments, then the agents; resolves when they are gone. */
  stop(): Promise<void>
}

interface FleetOptions {
  readonly data: string
  readonly engine: Engine | undefined
  readonly signal: AbortSignal
  readonly say: (text: string) => void
}

interface Agent {
  readonly name: string
  readonly http: number
  readonly process: ChildProcess
  /** Restarts the agent with the same data directory, after it has exited. */
  readonly again: () => Agent
}

/** Three agents of one cluster, each with a third of this machine, reached by plain HTTP on loopback. */
export async function startFleet({ data, engine, signal, say }: FleetOptions): Promise<Fleet> {
  await mkdir(data, { recursive: true })
  const demoFile = path.join(data, 'demo.json')
  const password = randomBytes(9).toString('base64url')
  const simulatedGpus = (await hasGpuDriver()) ? 0 : 2
  const agents: Agent[] = []
  const stopAgents = () => Promise.all(agents.map(({ process }) => endProcess(process)))
  /** Restarts the agents that have exited. Their tasks keep running, and only they can stop them. */
  const revive = async () => {
    for (const [at, agent] of agents.entries()) {
      if (!hasEnded(agent.process)) continue
      const revived = (agents[at] = agent.again())
      await isUp(revived, AbortSignal.timeout(30_000))
    }
  }
  let stopping = false
  /** Restarts an agent as a service would, but late enough for the user to see the node become unreachable. */
  const restartOnExit = (at: number) =>
    agents[at]?.process.once('exit', () => {
      if (stopping) return
      say(`Agent ${names[at] ?? ''} exited. Restarting it in one minute.`)
      const start = () => {
        const agent = agents[at]
        if (stopping || !agent || !hasEnded(agent.process)) return
        agents[at] = agent.again()
        restartOnExit(at)
      }
      setTimeout(start, restartDelayMs).unref()
    })
  try {
    let ports = await freePorts()
    const start = async (index: number, how: string[]) => {
      const [tls = 0, , http = 0] = ports.slice(index * portsPerAgent)
      const name = names[index] ?? ''
      const agent = spawnAgent({ data, engine, name, tls, http, how, demoFile, password, simulatedGpus })
      agents.push(agent)
      await isUp(agent, signal)
      return agent
    }
    const found = () => start(0, ['--create', '--cluster-name', 'demo'])
    const first = await found().catch(async (error: unknown) => {
      // Retry if a concurrent demo has taken the same ports.
      if (agents[0]?.process.exitCode === null || (await areFree(ports))) throw error
      agents.length = 0
      await rm(path.join(data, names[0]), { recursive: true, force: true })
      ports = await freePorts()
      return found()
    })
    const send = failover(agents)
    const client = await logIn(send, { user: 'admin', password }, signal)
    for (const index of [1, 2]) {
      const join = await client.call('joinTokens.create', {})
      await start(index, ['--join', join.token])
    }
    await allReady(client, signal)
    for (const at of agents.keys()) restartOnExit(at)
    say(`  Nodes     ${names.join(', ')}`)
    if (simulatedGpus)
      say(`  GPUs      ${simulatedGpus} simulated on each node. Jobs queue for them, but compute on the CPU.`)
    const address = `http://localhost:${first.http}`
    return {
      address,
      user: 'admin',
      password,
      client,
      demoFile,
      logIn: (user, secret) => logIn(send, { user, password: secret }, signal),
      stop: async () => {
        stopping = true
        await revive().catch(() => undefined)
        await Promise.allSettled([stopEndpoints(client), stopExperiments(client)])
        await stopAgents()
      },
    }
  } catch (error) {
    await stopAgents()
    throw error
  }
}

/** A driver that fails also counts, so that the console shows its error. */
async function hasGpuDriver(): Promise<boolean> {
  const results = await Promise.allSettled([nvidia()(), amd()()])
  return results.some((one) => one.status === 'rejected' || one.value !== undefined)
}

interface AgentStart {
  data: string
  engine: Engine | undefined
  name: string
  tls: number
  http: number
  how: string[]
  demoFile: string
  password: string
  simulatedGpus: number
}

function spawnAgent(options: AgentStart): Agent {
  const { data, engine, name, tls, http, how, demoFile, password } = options
  const share = (total: number, reserve: number, unit: number) =>
    Math.floor((total - reserve) / names.length / unit) * unit
  // A job with the default of 1 CPU fits beside the members' jobs.
  const cpu = Math.max(1.2, share(os.availableParallelism(), 0.5, 0.1)).toFixed(1)
  const memory = share(os.totalmem(), Math.max(2 * 1024 ** 3, os.totalmem() / 20), 1024 ** 2)
  const args = [
    'cli/index.ts',
    'agent',
    'start',
    '--data',
    path.join(data, name),
    '--name',
    name,
    ...how,
    '--bind',
    `127.0.0.1:${tls}`,
    '--advertise',
    `127.0.0.1:${tls}`,
    '--http-loopback',
    String(http),
    '--share-cpu',
    cpu,
    '--share-memory',
    String(memory),
    ...(engine
      ? ['--docker-socket', engine.socket, '--default-image', engine.image]
      : ['--no-docker', '--process-runtime']),
    '--log-level',
    'info',
  ]
  const log = createWriteStream(path.join(data, `${name}.log`), { flags: 'a' })
  const env = {
    ...process.env,
    SUBMARINE_ADMIN_PASSWORD: password,
    SUBMARINE_DEMO_FILE: demoFile,
    SUBMARINE_DEMO_GPUS: String(options.simulatedGpus),
  }
  // Its own process group: Ctrl-C reaches the demo alone, which then stops the agents in order.
  const child = spawn(process.execPath, args, {
    cwd: root,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  })
  child.stdout.pipe(log)
  child.stderr.pipe(log)
  return { name, http, process: child, again: () => spawnAgent({ ...options, how: [] }) }
}

/** Returns the first free block of ports, starting at the default port. */
async function freePorts(): Promise<number[]> {
  const count = names.length * portsPerAgent
  for (let from = 7460; from < 8460; from += count) {
    const block = Array.from({ length: count }, (_, at) => from + at)
    if (await areFree(block)) return block
  }
  throw new Error(`Cannot find ${count} consecutive free ports between 7460 and 8460.`)
}

const areFree = async (ports: readonly number[]) => (await Promise.all(ports.map(isFree))).every(Boolean)

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}

type Send = Parameters<typeof createClient>[0]

/** Ask the agents in turn until one answers: any of them may be down. */
function failover(agents: readonly Agent[]): Send {
  return async (url, init) => {
    let last: unknown
    for (const { http } of agents)
      try {
        return await fetch(`http://127.0.0.1:${http}${url}`, init)
      } catch (error) {
        last = error
      }
    throw new ProblemError('no_leader', 'Cannot reach any of the demo agents.', { cause: last })
  }
}

const authorized = (init: RequestInit, token: string): RequestInit => ({
  ...init,
  headers: { ...(init.headers as Record<string, string>), authorization: `Bearer ${token}` },
})

/** Waits for the agent's start-up message. Probing its port could reach another agent. */
async function isUp({ name, process }: Agent, signal: AbortSignal): Promise<void> {
  let output = ''
  const listen = (text: Buffer) => (output += text.toString())
  process.stdout?.on('data', listen)
  await eventually(signal, `agent ${name} to start`, () => {
    if (process.exitCode !== null)
      throw new Error(`Agent ${name} exited with code ${process.exitCode}. See its log.`)
    return Promise.resolve(output.includes('"msg":"agent is up"'))
  })
  process.stdout?.off('data', listen)
}

async function logIn(
  send: Send,
  body: { user: string; password: string },
  signal: AbortSignal,
): Promise<Client> {
  const client = createClient(send)
  let token = ''
  await eventually(signal, 'the cluster to be created', async () => {
    try {
      token = (await client.call('login.create', { body })).token
    } catch (error) {
      // The cluster may not exist yet, or may have no leader yet.
      if (
        error instanceof ProblemError &&
        ['bad_credentials', 'no_leader', 'rate_limited'].includes(error.code)
      )
        return false
      throw error
    }
    return true
  })
  return createClient((url, init) => send(url, authorized(init, token)))
}

async function allReady(client: Client, signal: AbortSignal): Promise<void> {
  await eventually(signal, 'three nodes to be ready', async () => {
    const { items } = await client.call('nodes.list', {})
    return (
      items.filter((node) => node.liveness === 'ready' && node.inventory && node.role === 'voter').length ===
      names.length
    )
  })
}

/** Generous, because the machine may be busy. An agent that exits is detected immediately. */
const timeoutMs = 180_000

async function eventually(
  signal: AbortSignal,
  what: string,
  condition: () => Promise<boolean>,
): Promise<void> {
  const deadline = performance.now() + timeoutMs
  while (!(await condition())) {
    signal.throwIfAborted()
    if (performance.now() > deadline)
      throw new Error(`Timed out after ${timeoutMs / 1000} s waiting for ${what}.`)
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}

async function stopExperiments(client: Client): Promise<void> {
  const { items } = await client.call('experiments.list', { query: { page_size: 1000 } })
  const active = items.filter(({ finished_at }) => !finished_at)
  for (const { id } of active)
    await client.call('experiments.stop', { params: { experiment: id } }).catch(() => undefined)
  await eventually(AbortSignal.timeout(30_000), 'the experiments to stop', async () => {
    const now = await client.call('experiments.list', { query: { page_size: 1000 } })
    return now.items.every(({ finished_at }) => finished_at)
  })
}

async function stopEndpoints(client: Client): Promise<void> {
  const list = async () => (await client.call('endpoints.list', { query: { page_size: 1000 } })).items
  for (const { id } of await list())
    await client.call('endpoints.edit', { params: { endpoint: id }, body: { stopped: true } })
  await eventually(AbortSignal.timeout(30_000), 'the endpoints to stop', async () =>
    (await list()).every(({ replicas }) =>
      replicas.every(({ state }) => ['failed', 'stopped'].includes(state)),
    ),
  )
}

const hasEnded = ({ exitCode, signalCode }: ChildProcess) => exitCode !== null || signalCode !== null

function endProcess(child: ChildProcess): Promise<void> {
  if (hasEnded(child)) return Promise.resolve()
  return new Promise((resolve) => {
    const hard = setTimeout(() => child.kill('SIGKILL'), 10_000)
    child.once('exit', () => {
      clearTimeout(hard)
      resolve()
    })
    child.kill('SIGTERM')
  })
}
