import type { Client } from '../../contract/api/client.ts'
import {
  type Check,
  check,
  type Founded,
  type Host,
  type Installed,
  nodeOn,
  type Role,
  uninstall,
  type Wanted,
} from '../../onboarding/index.ts'
import { findContext, loadConfig } from '../connection/config.ts'
import { connect } from '../connection/open.ts'
import { UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'
import { bring, joinRole } from './install.ts'
import { type BundleOptions, bundlesFor } from './bundles.ts'
import { answersFrom, enter, type EnterOptions, firstLine } from './ssh-login.ts'
import { keptSignIn, signInFirst } from './first-login.ts'
import { lookAt, refuseBroken } from './preflight.ts'

export interface CrewOptions extends EnterOptions, BundleOptions {
  readonly fix?: boolean
  readonly yes?: boolean
  readonly ignore?: readonly string[]
  readonly name?: string
  readonly adminPasswordFile?: string
}

export interface Made {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly origin: string
  /** Null where somebody chose it, or where it was told before. */
  readonly password: string | null
  readonly nodes: readonly Installed[]
}

/** Signs in to all hosts, so that every question is asked before the work begins, and signs out of them in the end. */
async function withHosts<T>(
  terminal: Terminal,
  targets: readonly string[],
  options: EnterOptions,
  work: (hosts: readonly Host[]) => Promise<T>,
): Promise<T> {
  const twice = targets.find((target, at) => targets.indexOf(target) !== at)
  if (twice !== undefined) throw new UsageError(`${twice} is named twice`)
  const hosts: Host[] = []
  const answers = { current: await answersFrom(terminal, options) }
  try {
    for (const target of targets) hosts.push(await enter(terminal, target, options, answers))
    return await work(hosts)
  } finally {
    for (const host of hosts) host.close()
  }
}

export const checkAll = (
  terminal: Terminal,
  targets: readonly string[],
  options: CrewOptions,
): Promise<{ host: string; checks: Check[] }[]> =>
  withHosts(terminal, targets, options, async (hosts) => {
    const looked = []
    for (const host of hosts)
      looked.push({ host: host.target, checks: await lookAt(terminal, host, {}, options) })
    return looked
  })

/** The first host makes the cluster, the others join it. Called again it goes on where it was cut off. */
export async function createAll(
  terminal: Terminal,
  targets: readonly string[],
  options: CrewOptions,
): Promise<Made> {
  const chosen = options.adminPasswordFile
  const password = chosen === undefined ? undefined : await firstLine(terminal, chosen)
  const bundles = await bundlesFor(terminal, options)
  return withHosts(terminal, targets, options, async (hosts) => {
    const [first, ...rest] = hosts
    if (!first) throw new UsageError('no host is named')
    const there = await nodeOn(first)
    // A finished first host that this command line signed in to is that of an earlier run.
    const done = there && !there.unfinished && (await keptSignIn(terminal, there.cluster.id))
    const wanted = { platforms: [...bundles.keys()], ...(there ? { cluster: there.cluster.id } : {}) }
    const looked = done
      ? []
      : [{ host: first, checks: await lookAt(terminal, first, { platforms: wanted.platforms }, options) }]
    for (const host of rest) looked.push({ host, checks: await lookAt(terminal, host, wanted, options) })
    refuseBroken(looked, options.ignore ?? [])
    const told: { founded?: Founded } = {}
    const signIn = async (founded: Founded) => {
      await signInFirst(terminal, founded, password)
      told.founded = founded
    }
    const bringFirst = (role: Role) => bring(terminal, first, { bundles, role })
    const founder = done
      ? await joinedBy(terminal, there.cluster.id, bringFirst)
      : await bringFirst({ kind: 'create', clusterName: options.name ?? 'lab', signIn })
    const others = await joinedBy(terminal, founder.cluster.id, (role) =>
      joinEach(terminal, rest, role, bundles),
    )
    return {
      cluster: founder.cluster,
      origin: `https://${founder.address}`,
      password: password === undefined ? (told.founded?.password ?? null) : null,
      nodes: [founder, ...others],
    }
  })
}

/** Brings hosts into the cluster that this client is signed in to. */
export async function joinAll(
  terminal: Terminal,
  client: Client,
  targets: readonly string[],
  options: CrewOptions,
): Promise<Installed[]> {
  const bundles = await bundlesFor(terminal, options)
  const role = await joinRole(client)
  return withHosts(terminal, targets, options, async (hosts) => {
    const wanted: Wanted = {
      platforms: [...bundles.keys()],
      ...(role.kind === 'join' ? { cluster: role.cluster } : {}),
    }
    const looked = []
    for (const host of hosts) looked.push({ host, checks: await lookAt(terminal, host, wanted, options) })
    refuseBroken(looked, options.ignore ?? [])
    return joinEach(terminal, hosts, role, bundles)
  })
}

/** All at once: most of the time a host waits for what is sent to it. What failed is told when the others are done. */
async function joinEach(
  terminal: Terminal,
  hosts: readonly Host[],
  role: Role,
  bundles: Parameters<typeof bring>[2]['bundles'],
): Promise<Installed[]> {
  const ended = await Promise.allSettled(hosts.map((host) => bring(terminal, host, { bundles, role })))
  return ended.map((one) => {
    if (one.status === 'rejected') throw one.reason
    return one.value
  })
}

/** By the sign-in that is kept for this cluster. */
async function joinedBy<T>(
  terminal: Terminal,
  cluster: string,
  work: (role: Role) => Promise<T>,
): Promise<T> {
  const config = await loadConfig(terminal)
  const name = config.contexts.find((one) => one.cluster.id === cluster)?.name ?? ''
  const { client, transport } = connect(terminal, findContext(config, name))
  return joinRole(client)
    .then(work)
    .finally(() => transport.close())
}

export const cleanHost = (
  terminal: Terminal,
  target: string,
  options: EnterOptions,
  data: boolean,
): Promise<void> =>
  withHosts(terminal, [target], options, async ([host]) => {
    if (host) await uninstall(host, { data })
  })

export const presence = (terminal: Terminal, target: string, options: EnterOptions): Promise<Check> =>
  withHosts(terminal, [target], options, async ([host]) => {
    if (!host) throw new UsageError('no host is named')
    return check(host, 'agent')
  })
