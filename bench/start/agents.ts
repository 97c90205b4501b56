import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { extract } from 'tar'
import { Agent as Dispatcher, fetch } from 'undici'
import { type Client, createClient, type ExperimentInput } from '../../contract/index.ts'
import { packageAgent } from '../../resources/agent-package/package.ts'
import type { Place, Site } from './site.ts'

const password = 'bench bench bench bench'

/** Our agents on the hosts of a site, one each, spoken to over HTTPS. */
export interface Agents {
  readonly pids: () => number[]
  /** Ask the given agent alone, for so long at most. */
  client(at: number, timeoutMs?: number): Client
  leader(): Promise<number>
  /** Resolves when all three nodes are. */
  ready(): Promise<unknown>
  crash(at: number): Promise<void>
  /** Start it again, and wait until all nodes are ready. */
  revive(at: number): Promise<void>
  stop(): Promise<void>
}

export const task = (name: string, command: string, more: object = {}): ExperimentInput => ({
  name,
  command,
  resources: 'cpu=1,memory=64Mi',
  ...more,
})

/** The agents run as a lab installs them: out of the package, not from source. */
export async function startAgents({ places, image, folder }: Site): Promise<Agents> {
  const program = await unpackAgent(folder)
  const processes = new Map<number, ChildProcess>()
  const start = (at: number, how: readonly string[] = []) =>
    processes.set(at, spawnAgent(program, places[at] as Place, `${folder}/agent-${at}`, image, at, how))
  const stop = async () => {
    for (const child of processes.values()) await ended(child, 'SIGTERM')
  }
  try {
    start(0, ['--create', '--cluster-name', 'bench'])
    const ca = await eventually('the first agent', () =>
      readFile(`${folder}/agent-0/tls/ca.pem`, 'utf8').catch(() => ''),
    )
    const dispatcher = new Dispatcher({ connect: { ca }, pipelining: 1, connections: 32 })
    let token = ''
    const client = (at: number, timeoutMs = 30_000): Client =>
      createClient(async (path, init) => {
        const headers = {
          ...(init.headers as Record<string, string>),
          ...(token ? { authorization: `Bearer ${token}` } : {}),
        }
        const signal = AbortSignal.timeout(timeoutMs)
        const url = `https://${places[at]?.host.address}:7460${path}`
        return await fetch(url, { ...init, headers, dispatcher, signal })
      })
    token = await eventually('signing in', () =>
      client(0)
        .call('login.create', { body: { user: 'admin', password } })
        .then(
          (session) => session.token,
          () => '',
        ),
    )
    for (const at of [1, 2]) {
      const join = await client(0).call('joinTokens.create', {})
      start(at, ['--join', join.token])
    }
    const ready = () =>
      eventually('three ready nodes', () =>
        isReady(client(0))
          .catch(() => isReady(client(1)))
          .catch(() => false),
      )
    await ready()
    return {
      pids: () => [...processes.values()].map((child) => child.pid ?? 0),
      client,
      leader: () => leaderOf(client, [...processes.keys()]),
      ready,
      crash: async (at) => ended(processes.get(at) as ChildProcess, 'SIGKILL'),
      revive: async (at) => {
        start(at)
        await ready()
      },
      stop,
    }
  } catch (error) {
    await stop()
    throw error
  }
}

/** Returns the path of its command. */
async function unpackAgent(directory: string): Promise<string> {
  const { packed } = await packageAgent(directory, undefined, () => undefined)
  const tar = packed.find(({ platform }) => platform === `linux-${process.arch}`)?.tar
  if (!tar) throw new Error(`no agent is packed for ${process.arch}`)
  await extract({ file: tar, cwd: directory, strip: 1 })
  return path.join(directory, 'bin/submarine')
}

function spawnAgent(
  command: string,
  place: Place,
  data: string,
  image: string,
  at: number,
  how: readonly string[],
): ChildProcess {
  const listen = `${place.host.address}:7460`
  const [program = '', ...args] = place.host.command([
    command,
    'agent',
    'start',
    '--data',
    data,
    '--name',
    `host-${at + 1}`,
    '--bind',
    listen,
    '--advertise',
    listen,
    '--docker-socket',
    place.engine.socket,
    '--default-image',
    image,
    '--share-cpu',
    '2',
    '--share-memory',
    '4Gi',
    ...how,
  ])
  const child = spawn(program, args, {
    env: { ...process.env, SUBMARINE_ADMIN_PASSWORD: password },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const log = createWriteStream(`${data}.log`, { flags: 'a' })
  for (const stream of [child.stdout, child.stderr]) stream.pipe(log, { end: false })
  return child
}

async function isReady(client: Client): Promise<boolean> {
  const { items } = await client.call('nodes.list', {})
  const good = items.filter(
    (node) => node.liveness === 'ready' && node.role === 'voter' && node.inventory?.docker,
  )
  return good.length === 3
}

async function leaderOf(client: (at: number) => Client, places: readonly number[]): Promise<number> {
  return eventually('a leader', async () => {
    for (const at of places) {
      const status = await client(at)
        .call('cluster.get', {})
        .catch(() => undefined)
      const name = status?.members.find((member) => member.leader)?.name
      if (name) return { at: Number(name.replace('host-', '')) - 1 }
    }
    return undefined
  }).then(({ at }) => at)
}

async function ended(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const exited = once(child, 'exit')
  child.kill(signal)
  await exited
}

/** The first answer that is one. */
export async function eventually<T>(
  what: string,
  ask: () => Promise<T>,
  seconds = 120,
): Promise<NonNullable<T>> {
  const deadline = performance.now() + seconds * 1000
  for (;;) {
    const answer = await ask()
    if (answer) return answer
    if (performance.now() > deadline) throw new Error(`waited ${seconds} s in vain: ${what}`)
    await pause(20)
  }
}
