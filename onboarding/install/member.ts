import { lookup } from 'node:dns/promises'
import https from 'node:https'
import { isIP } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { Client } from '../../contract/api/client.ts'
import { failedWith } from '../../contract/api/problem.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { message } from '../../contract/messages/hosts.ts'
import { factsOf } from '../checks/facts.ts'
import { identityScript } from '../checks/presence.ts'
import { HostError } from '../../client/host-error.ts'
import type { Host } from '../ssh/host.ts'
import { tlsThrough } from '../../client/ssh-tunnel.ts'
import type { StepContext } from './installation.ts'
import { caScript, aliveScript, logCommand, logScript, stateScript } from './on-host.ts'
import type { Installed, InstallMode } from './step.ts'

/** Generous, because a running agent may be slowed by its disk or by image pulls. */
const timeoutMs = 300_000

/** A host's node identity, as stored by its agent. */
export interface NodeOnHost {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  readonly tieBreaker?: true
  /** Whether the installation was interrupted. `install` completes it. */
  readonly unfinished: boolean
}

/** Returns the host's node identity, or undefined if the host is not in a cluster. */
export async function nodeOn(host: Host): Promise<NodeOnHost | undefined> {
  const fact = factsOf((await host.run(identityScript)).out)
  if (!fact('cluster')) return undefined
  const cluster = { id: fact('cluster'), name: fact('cluster_name') }
  return {
    cluster,
    node: fact('node'),
    name: fact('name'),
    unfinished: fact('unfinished') !== '',
    ...(fact('tie_breaker') !== '' && { tieBreaker: true }),
  }
}

/** Returns the IP address that an installation gave the host's node, or undefined if the host is not in a cluster. */
export async function advertisedAddress(host: Host): Promise<string | undefined> {
  if (!(await nodeOn(host))) return undefined
  const saved = factsOf((await host.run(stateScript)).out)('advertise')
  const address = saved.replace(/:\d+$/, '').replace(/^\[|\]$/g, '')
  return isIP(address) ? address : undefined
}

/** Returns the mode that joins hosts to the cluster with this ID. `withClient` runs a job as an admin of that cluster. */
export function joinMode(
  cluster: string,
  withClient: <T>(job: (client: Client) => Promise<T>) => Promise<T>,
): InstallMode & { kind: 'join' } {
  // Hosts are installed in parallel, so a name can be taken before its node has joined.
  const addressByName = new Map<string, string>()
  return {
    kind: 'join',
    cluster,
    token: () => withClient(async (client) => (await client.call('joinTokens.create', {})).token),
    freeName: async (wanted, address) => {
      const { items } = await withClient((client) => client.call('nodes.list', {}))
      for (const node of items) addressByName.set(node.name, node.address)
      let name = wanted
      // A node with the same address is this host without its old data. The cluster then asks to remove that node.
      for (let count = 2; (addressByName.get(name) ?? address) !== address; count++)
        name = `${wanted.slice(0, 60)}-${count}`
      addressByName.set(name, address)
      return name
    },
    ready: (node) => withClient((client) => isReady(client, node)),
  }
}

/** Returns the IP addresses of a cluster's nodes. A host name that this computer cannot resolve is left out. */
export async function nodeAddresses(client: Client): Promise<string[]> {
  const { items } = await client.call('nodes.list', {})
  const names = items.map(({ address }) => address.replace(/:\d+$/, '').replace(/^\[|\]$/g, ''))
  const found = await Promise.all(names.map((name) => lookup(name, { all: true }).catch(() => [])))
  return found.flat().map(({ address }) => address)
}

async function isReady(client: Client, node: string): Promise<boolean> {
  try {
    return (await client.call('nodes.get', { params: { node } })).liveness === 'ready'
  } catch (error) {
    // A join can cause an election, and an agent that lags does not know the node yet.
    if (failedWith(error, 'not_found') || failedWith(error, 'no_leader') || failedWith(error, 'busy'))
      return false
    throw error
  }
}

/** After this time, the reason for the wait is reported. */
const quietMs = 10_000

/** Waits until the node is in the cluster. For a new cluster, it also logs in as the first admin. */
export async function waitForNode(work: StepContext): Promise<Installed> {
  const { host, mode, advertise } = work
  const deadline = Date.now() + timeoutMs
  const { cluster, node, name } = await until(work, deadline, message('install.notJoined'), () =>
    nodeOn(host),
  )
  if (mode.kind === 'create') {
    const ca = (await host.run(caScript)).out
    const origin = `https://${advertise}`
    const route = await until(
      work,
      deadline,
      message('install.notReachable', { origin }),
      routeFinder(host, origin, ca),
    )
    const password = factsOf((await host.run(stateScript)).out)('password')
    await mode.logIn({ cluster, origin, ca, user: 'admin', password, ...route })
  } else
    await until(
      work,
      deadline,
      message('install.notReady'),
      async () => (await mode.ready(name)) || undefined,
    )
  return { node, name, cluster, address: advertise }
}

/** Polls until there is a result. Fails early if the agent is no longer running. */
async function until<T>(
  { host, show }: StepContext,
  deadline: number,
  missing: Message,
  ask: () => Promise<T | undefined>,
): Promise<T> {
  const began = Date.now()
  let reported: Message | null = null
  const tell = (detail: Message | null) => {
    if (detail !== reported) show({ type: 'step', step: 'member', state: 'running', detail })
    reported = detail
  }
  for (;;) {
    const asked = Date.now()
    const answer = await ask()
    if (answer !== undefined) {
      tell(null)
      return answer
    }
    const alive = factsOf((await host.run(aliveScript)).out)('alive')
    if (!alive) throw await ended(host, message('install.exited'))
    if (Date.now() > deadline) throw await ended(host, missing)
    if (asked - began > quietMs) tell(missing)
    await delay(pauseAfter(Date.now() - asked))
  }
}

/**
 * Returns the pause between polls, in milliseconds. Each poll costs a sudo authentication, so slow hosts are polled less
 * often.
 */
export const pauseAfter = (tookMs: number): number => Math.min(Math.max(250, 2 * tookMs), 5_000)

/** Returns an error that includes the last errors in the agent's log. */
async function ended(host: Host, problem: Message): Promise<HostError> {
  const { out } = await host.run(logScript)
  const log = out
    .split('\n')
    .filter((line) => /^(error|hint|FATAL)|"level":[56]0/.test(line))
    .slice(-2)
    .join('; ')
  return new HostError('step_failed', log ? message('install.withLog', { problem, log }) : problem, {
    command: logCommand,
  })
}

/** Returns a poll for the way to the agent: directly, through the jump host, or through the host's own SSH server. */
function routeFinder(host: Host, origin: string, ca: string): () => Promise<{ ssh?: string } | undefined> {
  const port = Number(new URL(origin).port).toString(16).padStart(4, '0')
  let failures = 0
  return async () => {
    const listening = await host.run(`grep -qsi ':${port} [0:]* 0A' /proc/net/tcp /proc/net/tcp6`, {
      asUser: true,
    })
    if (listening.code !== 0) return undefined
    const reasons: string[] = []
    for (const ssh of host.isLocal ? [undefined] : new Set([undefined, host.jump, host.target])) {
      const status = await statusOf(origin, ca, ssh)
      if (status === 200) return ssh === undefined ? {} : { ssh }
      if (!(status instanceof Error)) return undefined
      reasons.push(status.message)
    }
    // Many failed SSH logins could get this computer banned.
    if (host.isLocal || ++failures < 3) return undefined
    throw new HostError('step_failed', message('ssh.noTunnel', { origin, reasons: reasons.join('; ') }), {
      hint: message('ssh.noTunnelHint'),
    })
  }
}

/** Returns the HTTP status of the agent at `origin`, which must have a certificate from the cluster's CA. */
const statusOf = (origin: string, ca: string, ssh: string | undefined): Promise<number | undefined | Error> =>
  new Promise((resolve) => {
    const signal = AbortSignal.timeout(15_000)
    const via = ssh ? { createConnection: () => tlsThrough(ssh, new URL(origin), { ca }) } : { agent: false }
    https
      .get(`${origin}/api/v2/version`, { ca, signal, ...via }, (response) => {
        response.destroy()
        resolve(response.statusCode)
      })
      .on('error', (error) => resolve(signal.aborted ? new Error('timed out') : error))
  })
