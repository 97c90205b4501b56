import { render } from '../../contract/messages/hosts.ts'
import {
  type AskCluster,
  type Bundles,
  type Check,
  check,
  type CreatedCluster,
  type Host,
  type Installation,
  type Installed,
  joinMode,
  nodeAddresses,
  nodeOn,
  type InstallMode,
  uninstall,
} from '../../onboarding/index.ts'
import { type Context, findContext, loadConfig } from '../connection/config.ts'
import { connect, type Connection } from '../connection/open.ts'
import { refreshMembers } from '../connection/refresh-members.ts'
import { readCa } from '../../client/trust.ts'
import { plain } from '../output/table.ts'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'
import { installAgent } from './install.ts'
import { type BundleOptions, withBundles } from './bundles.ts'
import { readCredentials, sshLogin, type SshCredentials, type SshOptions, firstLine } from './ssh-login.ts'
import { savedLogin, firstLogin } from './first-login.ts'
import { type HostPlan, planInstall, runPreflight, requireChecksPassed } from './preflight.ts'
import { openMemberFirewalls } from './member-firewalls.ts'
import { localLogin, withAddress } from './this-machine.ts'

export interface HostBatchOptions extends SshOptions, BundleOptions {
  readonly fix?: boolean
  readonly tieBreaker?: boolean
  readonly storeDir?: string
  readonly yes?: boolean
  readonly ignore?: readonly string[]
  readonly name?: string
  /** This machine's IP address, if no hosts are given. */
  readonly advertise?: string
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

/**
 * Connects to all hosts first, so that every prompt comes before the work starts, and disconnects at the end. Without
 * targets, the host is this machine.
 */
async function withHosts<T>(
  terminal: Terminal,
  targets: readonly string[],
  options: SshOptions,
  work: (hosts: readonly Host[], credentials: SshCredentials) => Promise<T>,
): Promise<T> {
  const twice = targets.find((target, at) => targets.indexOf(target) !== at)
  if (twice !== undefined) throw new UsageError(`Host ${twice} is listed twice.`)
  const hosts: Host[] = []
  const answers = { current: await readCredentials(terminal, options) }
  try {
    if (!targets.length) hosts.push(await localLogin(terminal, answers))
    for (const target of targets) hosts.push(await sshLogin(terminal, target, options, answers))
    return await work(hosts, answers.current)
  } finally {
    for (const host of hosts) host.close()
  }
}

/** Like `withHosts`, for work that needs the address of each host. */
function withAddressedHosts<T>(
  terminal: Terminal,
  targets: readonly string[],
  options: HostBatchOptions,
  work: (hosts: readonly Host[]) => Promise<T>,
): Promise<T> {
  if (targets.length && options.advertise !== undefined)
    throw new UsageError(
      '--advertise applies only to this machine.',
      'Remove it. A host advertises the address at which SSH reaches it.',
    )
  const addressed = async (host: Host) =>
    host.isLocal ? withAddress(terminal, host, options.advertise) : host
  return withHosts(terminal, targets, options, async (hosts) => work(await Promise.all(hosts.map(addressed))))
}

const addressesOf = (hosts: readonly Host[]): string[] => hosts.map(({ address }) => address)

/** Returns the IP addresses of a cluster's nodes, or undefined if the cluster cannot be asked. */
const membersOf = async (terminal: Terminal, cluster: string | undefined): Promise<string[] | undefined> =>
  cluster === undefined ? undefined : askerOf(terminal)(cluster, nodeAddresses).catch(() => undefined)

export const checkAll = (
  terminal: Terminal,
  targets: readonly string[],
  options: HostBatchOptions,
): Promise<{ host: string; checks: Check[] }[]> =>
  withAddressedHosts(terminal, targets, options, async (hosts) => {
    const { contexts } = await loadConfig(terminal)
    const checked = []
    for (const host of hosts) {
      // A host that is already a node is checked as a member of its cluster.
      const there = await nodeOn(host)
      const cluster = there?.cluster.id
      const ours = contexts.find((context) => context.cluster.id === cluster)?.cluster.id
      const tieBreaker = !!(options.tieBreaker ?? there?.tieBreaker)
      const checkWith = (nodes: string[]) =>
        runPreflight(
          terminal,
          host,
          { ...(ours && { cluster: ours }), nodes, tieBreaker, storeDir: options.storeDir },
          options,
        )
      const members = await membersOf(terminal, ours)
      const checks = await checkWith(members ?? addressesOf(hosts))
      // The host's firewall may have been what hid the cluster, and it must admit the other nodes too.
      const revealed = !members && options.fix ? await membersOf(terminal, ours) : undefined
      checked.push({ host: host.target, checks: revealed ? await checkWith(revealed) : checks })
    }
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
  return withAddressedHosts(terminal, targets, options, (hosts) => {
    if (hosts[0]?.isLocal)
      terminal.err(`Creating a cluster on this machine, with the address ${hosts[0].address}.\n`)
    return withBundles(terminal, { ...options, hosts }, (bundles) =>
      createOn(terminal, hosts, { bundles, password }, options),
    )
  })
}

async function createOn(
  terminal: Terminal,
  hosts: readonly Host[],
  { bundles, password }: { bundles: Bundles; password: string | undefined },
  options: HostBatchOptions,
): Promise<CreateResult> {
  const [first, ...rest] = hosts
  if (!first) throw new UsageError('No host specified.')
  const there = await nodeOn(first)
  // If the first host is installed and its login is saved, an earlier run created the cluster.
  const done = there && !there.unfinished && (await savedLogin(terminal, there.cluster.id))
  const members = done ? await membersOf(terminal, there.cluster.id) : undefined
  const common = { platforms: [...bundles.keys()], nodes: [...addressesOf(hosts), ...(members ?? [])] }
  const wanted = { ...common, ...(there ? { cluster: there.cluster.id } : {}) }
  // The first host is checked again, because its firewall must admit hosts that the earlier run did not have.
  const { checks, storeDir } = await planInstall(terminal, first, done ? wanted : common, options)
  const plans: HostPlan[] = []
  for (const host of rest) plans.push(await planInstall(terminal, host, wanted, options))
  requireChecksPassed([...checks, ...plans.flatMap((plan) => plan.checks)], options)
  const result: { created?: CreatedCluster } = {}
  const logIn = async (created: CreatedCluster) => {
    await firstLogin(terminal, created, password)
    result.created = created
  }
  const installFirst = (mode: InstallMode) => installAgent(terminal, first, { bundles, mode, storeDir })
  const founder = done
    ? await withJoinMode(terminal, there.cluster.id, installFirst)
    : await installFirst({ kind: 'create', clusterName: options.name ?? 'lab', logIn })
  const others = await withJoinMode(terminal, founder.cluster.id, (mode, connection) =>
    joinEach(terminal, connection, plans, { mode, bundles }),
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
}

/** Installs the agent on the hosts and joins them to the cluster that `connection` is logged in to. */
export async function joinAll(
  terminal: Terminal,
  connection: Connection,
  targets: readonly string[],
  options: HostBatchOptions,
): Promise<Installed[]> {
  const { tieBreaker = false } = options
  if (tieBreaker && targets.length > 1)
    throw new UsageError('A cluster has one tie-breaker. Specify one host.')
  if (tieBreaker && options.storeDir)
    throw new UsageError('A tie-breaker stores no files. Remove --store-dir.')
  const { id } = await connection.client.call('cluster.get', { query: {} })
  const mode = joinMode(id, (job) => job(connection.client))
  const joinTo = async (hosts: readonly Host[], credentials: SshCredentials, bundles: Bundles) => {
    const { items } = await connection.client.call('nodes.list', {})
    const members = await nodeAddresses(connection.client)
    const added = addressesOf(hosts)
    const wanted = { platforms: [...bundles.keys()], cluster: id, nodes: [...members, ...added], tieBreaker }
    const plans = []
    for (const host of hosts) plans.push(await planInstall(terminal, host, wanted, options))
    requireChecksPassed(
      plans.flatMap(({ checks }) => checks),
      options,
    )
    const joined = await joinEach(terminal, connection, plans, { mode, bundles, tieBreaker })
    if (!tieBreaker)
      await openMemberFirewalls(terminal, {
        members: items,
        nodes: wanted.nodes,
        plans,
        joined,
        credentials,
        options,
      })
    return joined
  }
  return withHosts(terminal, targets, options, (hosts, credentials) =>
    withBundles(terminal, { ...options, hosts, client: connection.client }, (bundles) =>
      joinTo(hosts, credentials, bundles),
    ),
  )
}

/** Installs in parallel, because uploads take most of the time. A failure is thrown once all hosts have finished. */
async function joinEach(
  terminal: Terminal,
  connection: Connection,
  plans: readonly HostPlan[],
  installation: Installation,
): Promise<Installed[]> {
  const ended = await Promise.allSettled(
    plans.map(({ host, storeDir }) => installAgent(terminal, host, { ...installation, storeDir })),
  )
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

/** Runs `work` with a connection that uses the saved login for this cluster. */
async function withConnection<T>(
  terminal: Terminal,
  cluster: string,
  work: (connection: Connection) => Promise<T>,
): Promise<T> {
  const connection = connect(terminal, await savedContext(terminal, cluster))
  return work(connection).finally(() => connection.transport.close())
}

const askerOf =
  (terminal: Terminal): AskCluster =>
  (cluster, job) =>
    withConnection(terminal, cluster, ({ client }) => job(client))

const withJoinMode = <T>(
  terminal: Terminal,
  cluster: string,
  work: (mode: InstallMode, connection: Connection) => Promise<T>,
): Promise<T> =>
  withConnection(terminal, cluster, (connection) =>
    work(
      joinMode(cluster, (job) => job(connection.client)),
      connection,
    ),
  )

/** Uninstalls the agent from the hosts. `confirm` receives a description of each host's agent, and throws to cancel. */
export const cleanAll = (
  terminal: Terminal,
  targets: readonly string[],
  options: SshOptions & { readonly keepData?: boolean },
  confirm: (agents: string) => Promise<void>,
): Promise<void> =>
  withHosts(terminal, targets, options, async (hosts) => {
    const describe = async (host: Host) => `${host.target}: ${render((await check(host, 'agent')).what)}.`
    await confirm(plain((await Promise.all(hosts.map(describe))).join(' ')))
    const show = (line: string) => terminal.err(`  ${plain(line)}\n`)
    // The first host created the cluster, so it must still run while the others leave.
    for (const host of hosts.toReversed()) {
      await uninstall(host, { data: !options.keepData, ask: askerOf(terminal) }, show)
      const note = options.keepData ? ' Its data directory was not deleted.' : ''
      terminal.err(`Uninstalled the agent from ${plain(host.target)}.${note}\n`)
    }
  })
