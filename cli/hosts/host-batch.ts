import {
  type Bundles,
  type Check,
  check,
  type CreatedCluster,
  type Host,
  type Installed,
  joinMode,
  nodeOn,
  type InstallMode,
  uninstall,
} from '../../onboarding/index.ts'
import { type Context, findContext, loadConfig } from '../connection/config.ts'
import { connect, type Connection } from '../connection/open.ts'
import { refreshMembers } from '../connection/refresh-members.ts'
import { readCa } from '../../onboarding/connection/trust.ts'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'
import { installAgent } from './install.ts'
import { type BundleOptions, bundlesFor } from './bundles.ts'
import { readCredentials, sshLogin, type SshOptions, firstLine } from './ssh-login.ts'
import { savedLogin, firstLogin } from './first-login.ts'
import { runPreflight, requireChecksPassed } from './preflight.ts'

export interface HostBatchOptions extends SshOptions, BundleOptions {
  readonly fix?: boolean
  readonly yes?: boolean
  readonly ignore?: readonly string[]
  readonly name?: string
  readonly adminPasswordFile?: string
}

export interface CreateResult {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly origin: string
  /** The SSH route to the agents, written like ProxyJump. Absent if they are reached directly. */
  readonly ssh?: string | undefined
  /** The SHA-256 of the cluster's CA certificate, in lower-case hex. */
  readonly ca_sha256: string
  /** The generated admin password. Null if the user chose one, or if an earlier run showed it. */
  readonly password: string | null
  readonly nodes: readonly Installed[]
}

/** Connects to all hosts first, so that every prompt comes before the work starts, and disconnects at the end. */
async function withHosts<T>(
  terminal: Terminal,
  targets: readonly string[],
  options: SshOptions,
  work: (hosts: readonly Host[]) => Promise<T>,
): Promise<T> {
  const twice = targets.find((target, at) => targets.indexOf(target) !== at)
  if (twice !== undefined) throw new UsageError(`Host ${twice} is listed twice.`)
  const hosts: Host[] = []
  const answers = { current: await readCredentials(terminal, options) }
  try {
    for (const target of targets) hosts.push(await sshLogin(terminal, target, options, answers))
    return await work(hosts)
  } finally {
    for (const host of hosts) host.close()
  }
}

export const checkAll = (
  terminal: Terminal,
  targets: readonly string[],
  options: HostBatchOptions,
): Promise<{ host: string; checks: Check[] }[]> =>
  withHosts(terminal, targets, options, async (hosts) => {
    const checked = []
    for (const host of hosts)
      checked.push({ host: host.target, checks: await runPreflight(terminal, host, {}, options) })
    return checked
  })

/** Creates a cluster on the first host and joins the others to it. Running it again resumes an interrupted run. */
export async function createAll(
  terminal: Terminal,
  targets: readonly string[],
  options: HostBatchOptions,
): Promise<CreateResult> {
  const chosen = options.adminPasswordFile
  const password = chosen === undefined ? undefined : await firstLine(terminal, chosen)
  const bundles = await bundlesFor(terminal, options)
  return withHosts(terminal, targets, options, async (hosts) => {
    const [first, ...rest] = hosts
    if (!first) throw new UsageError('No host specified.')
    const there = await nodeOn(first)
    // If the first host is installed and its login is saved, an earlier run created the cluster.
    const done = there && !there.unfinished && (await savedLogin(terminal, there.cluster.id))
    const wanted = { platforms: [...bundles.keys()], ...(there ? { cluster: there.cluster.id } : {}) }
    const checks = done ? [] : await runPreflight(terminal, first, { platforms: wanted.platforms }, options)
    for (const host of rest) checks.push(...(await runPreflight(terminal, host, wanted, options)))
    requireChecksPassed(checks, options.ignore ?? [])
    const result: { created?: CreatedCluster } = {}
    const logIn = async (created: CreatedCluster) => {
      await firstLogin(terminal, created, password)
      result.created = created
    }
    const installFirst = (mode: InstallMode) => installAgent(terminal, first, { bundles, mode })
    const founder = done
      ? await withJoinMode(terminal, there.cluster.id, installFirst)
      : await installFirst({ kind: 'create', clusterName: options.name ?? 'lab', logIn })
    const others = await withJoinMode(terminal, founder.cluster.id, (mode, connection) =>
      joinEach(terminal, connection, rest, mode, bundles),
    )
    const { ca = '', name, ssh } = await savedContext(terminal, founder.cluster.id)
    return {
      cluster: founder.cluster,
      origin: `https://${founder.address}`,
      ssh,
      ca_sha256: readCa(ca, `Context ${name}`).sha256,
      password: password === undefined ? (result.created?.password ?? null) : null,
      nodes: [founder, ...others],
    }
  })
}

/** Installs the agent on the hosts and joins them to the cluster that `connection` is logged in to. */
export async function joinAll(
  terminal: Terminal,
  connection: Connection,
  targets: readonly string[],
  options: HostBatchOptions,
): Promise<Installed[]> {
  const bundles = await bundlesFor(terminal, options)
  const { id } = await connection.client.call('cluster.get', { query: {} })
  const mode = joinMode(id, (job) => job(connection.client))
  return withHosts(terminal, targets, options, async (hosts) => {
    const wanted = { platforms: [...bundles.keys()], cluster: id }
    const checks = []
    for (const host of hosts) checks.push(...(await runPreflight(terminal, host, wanted, options)))
    requireChecksPassed(checks, options.ignore ?? [])
    return joinEach(terminal, connection, hosts, mode, bundles)
  })
}

/** Installs in parallel, because uploads take most of the time. A failure is thrown once all hosts have finished. */
async function joinEach(
  terminal: Terminal,
  connection: Connection,
  hosts: readonly Host[],
  mode: InstallMode,
  bundles: Bundles,
): Promise<Installed[]> {
  const ended = await Promise.allSettled(hosts.map((host) => installAgent(terminal, host, { bundles, mode })))
  // The saved login needs the new nodes' addresses to survive the loss of the first node.
  await refreshMembers(terminal, connection).catch(() => undefined)
  return ended.map((one) => {
    if (one.status === 'rejected') throw one.reason
    return one.value
  })
}

async function savedContext(terminal: Terminal, cluster: string): Promise<Context> {
  const config = await loadConfig(terminal)
  return findContext(config, config.contexts.find((one) => one.cluster.id === cluster)?.name ?? '')
}

/** Runs `work` with a join mode that uses the saved login for this cluster. */
async function withJoinMode<T>(
  terminal: Terminal,
  cluster: string,
  work: (mode: InstallMode, connection: Connection) => Promise<T>,
): Promise<T> {
  const connection = connect(terminal, await savedContext(terminal, cluster))
  const mode = joinMode(cluster, (job) => job(connection.client))
  return work(mode, connection).finally(() => connection.transport.close())
}

export const cleanHost = (
  terminal: Terminal,
  target: string,
  options: SshOptions,
  data: boolean,
): Promise<void> =>
  withHosts(terminal, [target], options, async ([host]) => {
    if (host) await uninstall(host, { data })
  })

export const checkInstalledAgent = (
  terminal: Terminal,
  target: string,
  options: SshOptions,
): Promise<Check> =>
  withHosts(terminal, [target], options, async ([host]) => {
    if (!host) throw new UsageError('No host specified.')
    return check(host, 'agent')
  })
