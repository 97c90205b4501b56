import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { lowMemoryEnvironment, lowMemoryFlags, youngGenerationMiB } from '../../cli/low-memory.ts'
import { type Client, createClient } from '../../contract/index.ts'
import { freePorts } from '../../test/cluster/lab.ts'
import { Child } from '../child.ts'
import { scratchFolder } from '../scratch.ts'
import type { AgentPlace, AgentsConfig, MemoryKind } from './agents.ts'

export interface ClusterOptions {
  readonly agents: number
  /** So many share a process. A voter has its own: behind the work of others its answers come too late for the leader. */
  readonly learnersTogether: number
  readonly taskMs: number
}

export interface PretendingCluster {
  /** Repeats what the cluster cannot take just now, as the command line does: submissions need an `idempotency-key`. */
  readonly client: Client
  /** How often it had to. */
  readonly repeated: () => number
  /** MiB of each process, the leader's first. */
  readonly memory: (kind?: MemoryKind) => Promise<number[]>
  /** For how long each process stood still at most since this was last asked: ms, up to 50 too many. */
  readonly stalls: () => Promise<number[]>
  /** Entries in the first agent's log. */
  readonly logEntries: () => Promise<number>
}

/** What each node offers. All agents think that they have this host for themselves, so that tasks have to be small. */
export const nodeCores = 1
/** All others are learners. */
const voters = 3
const password = 'placements of the bench'

/** As agents run, each with its part of the nursery: where six share one's, the garbage of each makes the others' objects old. */
const lean = (agents: number) => ({
  node: [...lowMemoryFlags, `--max-semi-space-size=${youngGenerationMiB * agents}`],
  inside: (line: string[]) => [
    'env',
    ...Object.entries(lowMemoryEnvironment).map(([name, value]) => `${name}=${value}`),
    ...line,
  ],
})

/** Whole agents with engines that only pretend, for as long as they are used. */
export async function withCluster<T>(
  { agents, learnersTogether, taskMs }: ClusterOptions,
  use: (cluster: PretendingCluster) => Promise<T>,
): Promise<T> {
  const scratch = await scratchFolder()
  const config: AgentsConfig = { password, cpu: nodeCores, taskMs }
  const file = fileURLToPath(new URL('agents.ts', import.meta.url))
  const sizes = Array.from({ length: Math.min(agents, voters) }, () => 1)
  for (let left = agents - voters; left > 0; left -= learnersTogether)
    sizes.push(Math.min(left, learnersTogether))
  const children = sizes.map((size) => new Child(file, config, lean(size)))
  const homes = children.flatMap((child, at) => Array.from({ length: sizes[at] ?? 0 }, () => child))
  try {
    let repeated = 0
    const { client, read } = await grow(scratch.dir, homes, () => repeated++)
    return await use({
      client,
      logEntries: async () => Number(/^submarine_raft_log_entries (\d+)/m.exec(await read('/metrics'))?.[1]),
      repeated: () => repeated,
      stalls: () => Promise.all(children.map((child) => child.ask<number>('stall'))),
      memory: (kind = 'VmRSS') => Promise.all(children.map((child) => child.ask<number>('memory', kind))),
    })
  } finally {
    await Promise.all(children.map((child) => child.kill()))
    await scratch.remove()
  }
}

interface LoginReply {
  readonly client: Client
  /** What is not of the API. */
  readonly read: (path: string) => Promise<string>
}

/** A cluster of agents, each in the process named for it, all ready, and somebody who is signed in at the first. */
async function grow(dir: string, homes: readonly Child[], onRepeat: () => void): Promise<LoginReply> {
  const agents = homes.length
  const ports = await freePorts(agents * 2)
  let login: LoginReply | undefined
  for (const [at, child] of homes.entries()) {
    const [port = 0, http = 0] = ports.slice(at * 2)
    const place = {
      name: `host-${at + 1}`,
      data: join(dir, `host-${at + 1}`),
      address: `127.0.0.1:${port}`,
      http,
    }
    const more = login ? { join: (await login.client.call('joinTokens.create', {})).token } : {}
    await child.ask('start', { ...place, ...more } satisfies AgentPlace)
    if (login) continue
    login = await logIn(`http://127.0.0.1:${http}`, onRepeat)
    await login.client.call('config.set', {
      params: { setting: 'max-voters' },
      body: { value: String(voters) },
    })
  }
  if (!login) throw new Error('a cluster without agents')
  for (;;) {
    const { items } = await login.client.call('nodes.list', {})
    const ready = items.filter(
      (node) => node.liveness === 'ready' && node.inventory && node.role !== 'joining',
    )
    if (ready.length === agents) break
    await pause(200)
  }
  return login
}

async function patiently(url: string, init: RequestInit, onRepeat: () => void): Promise<Response> {
  for (let tries = 0; ; tries++) {
    const response = await fetch(url, init)
    if (response.status !== 503 || tries === 300) return response
    onRepeat()
    await pause(200)
  }
}

async function logIn(url: string, onRepeat: () => void): Promise<LoginReply> {
  let token = ''
  const ask = (path: string, init: RequestInit) => {
    const headers = { ...(init.headers as Record<string, string>) }
    return patiently(
      url + path,
      { ...init, headers: token ? { ...headers, authorization: `Bearer ${token}` } : headers },
      onRepeat,
    )
  }
  const client = createClient(ask)
  ;({ token } = await client.call('login.create', { body: { user: 'admin', password } }))
  return { client, read: async (path) => (await ask(path, {})).text() }
}
