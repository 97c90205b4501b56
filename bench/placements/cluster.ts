import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { leanEnvironment, leanFlags, nurseryMiB } from '../../cli/lean.ts'
import { type Client, createClient } from '../../contract/index.ts'
import { freePorts } from '../../test/cluster/lab.ts'
import { Child } from '../child.ts'
import { scratchFolder } from '../scratch.ts'
import type { AgentPlace, AgentsConfig, MemoryKind } from './agents.ts'

export interface ClusterOptions {
  readonly agents: number
  /** Processes that they run in; the leader has one of its own. */
  readonly processes: number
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
  node: [...leanFlags, `--max-semi-space-size=${nurseryMiB * agents}`],
  inside: (line: string[]) => [
    'env',
    ...Object.entries(leanEnvironment).map(([name, value]) => `${name}=${value}`),
    ...line,
  ],
})

/** Whole agents with engines that only pretend, for as long as they are used. */
export async function withCluster<T>(
  { agents, processes, taskMs }: ClusterOptions,
  use: (cluster: PretendingCluster) => Promise<T>,
): Promise<T> {
  const scratch = await scratchFolder()
  const config: AgentsConfig = { password, cpu: nodeCores, taskMs }
  const file = fileURLToPath(new URL('agents.ts', import.meta.url))
  const together = Math.max(1, Math.floor((agents - 1) / (processes - 1)))
  const children = Array.from(
    { length: processes },
    (_, at) => new Child(file, config, lean(at ? together : 1)),
  )
  try {
    let repeated = 0
    const { client, read } = await grow(scratch.dir, agents, children, () => repeated++)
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

interface SignedIn {
  readonly client: Client
  /** What is not of the API. */
  readonly read: (path: string) => Promise<string>
}

/** A cluster of agents, all ready, and somebody who is signed in at the first. */
async function grow(
  dir: string,
  agents: number,
  children: readonly Child[],
  onRepeat: () => void,
): Promise<SignedIn> {
  const ports = await freePorts(agents * 2)
  let signedIn: SignedIn | undefined
  for (let at = 0; at < agents; at++) {
    const [port = 0, http = 0] = ports.slice(at * 2)
    const place = { name: `host-${at + 1}`, data: join(dir, `host-${at + 1}`), address: `127.0.0.1:${port}`, http } // prettier-ignore
    const child = children[at === 0 ? 0 : 1 + ((at - 1) % (children.length - 1))]
    const more = signedIn ? { join: (await signedIn.client.call('joinTokens.create', {})).token } : {}
    await child?.ask('start', { ...place, ...more } satisfies AgentPlace)
    if (signedIn) continue
    signedIn = await signIn(`http://127.0.0.1:${http}`, onRepeat)
    await signedIn.client.call('cluster.set_voters', { body: { most: voters } })
  }
  if (!signedIn) throw new Error('a cluster without agents')
  for (;;) {
    const { items } = await signedIn.client.call('nodes.list', {})
    const ready = items.filter(
      (node) => node.liveness === 'ready' && node.inventory && node.role !== 'joining',
    )
    if (ready.length === agents) break
    await pause(200)
  }
  return signedIn
}

async function patiently(url: string, init: RequestInit, onRepeat: () => void): Promise<Response> {
  for (let tries = 0; ; tries++) {
    const response = await fetch(url, init)
    if (response.status !== 503 || tries === 300) return response
    onRepeat()
    await pause(200)
  }
}

async function signIn(url: string, onRepeat: () => void): Promise<SignedIn> {
  let token = ''
  const ask = (path: string, init: RequestInit) => {
    const headers = { ...(init.headers as Record<string, string>) }
    return patiently(url + path, { ...init, headers: token ? { ...headers, authorization: `Bearer ${token}` } : headers }, onRepeat) // prettier-ignore
  }
  const client = createClient(ask)
  ;({ token } = await client.call('session.create', { body: { user: 'admin', password } }))
  return { client, read: async (path) => (await ask(path, {})).text() }
}
