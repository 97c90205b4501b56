import { ProblemError } from '../../../contract/api/problem.ts'
import * as onboarding from '../../../onboarding/index.ts'
import type { CreatedCluster, Login, InstallMode } from '../../../onboarding/index.ts'
import type { HostsView, HostView } from '../../bridge/hosts.ts'
import { HostList, type HostChoices, newHost } from './host-list.ts'
import type { AgentSource } from './bundles.ts'
import { HostChecks } from './checks.ts'
import type { Membership } from './membership.ts'
import { SshLogins } from './ssh-logins.ts'
import { showCheck, showProgress } from './progress.ts'
import { questionOf, failureOf } from './failures.ts'
import type { Unfinished } from './unfinished.ts'

export interface HostsPorts {
  /** Where confirmed host keys are saved. */
  readonly knownHosts: string
  readonly agents: AgentSource
  readonly membership: Membership
  readonly unfinished: Unfinished
  readonly engine?: Pick<
    typeof onboarding,
    'connect' | 'preflight' | 'check' | 'repair' | 'install' | 'uninstall'
  >
}

/**
 * Adds hosts to a cluster, each independently. If there is no cluster yet, the first host creates it while the others wait.
 * Passwords stay in this process until the host is installed.
 */
export class Hosts {
  readonly list = new HostList()
  readonly checks: HostChecks
  readonly #ports: HostsPorts
  readonly #engine: NonNullable<HostsPorts['engine']>
  readonly #logins: SshLogins
  /** The hosts that the user chose to install. They resume automatically after reconnecting. */
  readonly #chosen = new Set<string>()
  #clusterName = 'lab'
  #password: { created: CreatedCluster; saved: PromiseWithResolvers<void> } | undefined

  constructor(ports: HostsPorts) {
    this.#ports = ports
    this.#engine = ports.engine ?? onboarding
    this.#logins = new SshLogins(this.#engine.connect, ports.knownHosts)
    const { list } = this
    this.checks = new HostChecks({
      engine: this.#engine,
      list,
      logins: this.#logins,
      wanted: this.#wanted,
    })
    const before = ports.unfinished.read()
    if (!before) return
    this.#clusterName = before.clusterName
    this.list.set({ mode: before.mode, founder: before.founder ?? null })
    for (const { cluster = null, ignored = [], tieBreaker, storeDir, ...login } of before.logins)
      this.add(login, { cluster, ignored, tieBreaker, storeDir })
    for (const { target } of before.logins) this.#chosen.add(target)
  }

  /** Whether the creation of a cluster is unfinished. */
  get isCreating(): boolean {
    return this.list.view.mode === 'create' && this.#chosen.size > 0
  }

  begin(mode: HostsView['mode']): void {
    const { view } = this.list
    // A user who returns to the page finds the work in progress unchanged.
    if (view.mode === mode || view.created || this.#chosen.size > 0) return
    this.list.set({ mode })
    for (const { target } of view.hosts) void this.#connect(target)
  }

  add(login: Login, choices?: HostChoices): void {
    const { target } = login
    if (this.list.host(target)) return
    this.#logins.update(target, login)
    this.list.set({ hosts: [...this.list.view.hosts, newHost(target, choices)] })
    void this.#connect(target)
  }

  /** Applies an answer. Passwords are also used for the other hosts, so the user is asked only once. */
  answer({
    target,
    hostKey,
    ...secrets
  }: Pick<Login, 'target' | 'hostKey' | 'password' | 'passphrase' | 'sudoPassword'>): void {
    const asked = this.list.host(target)?.question?.kind
    if (asked === undefined) return
    if (hostKey !== undefined) return this.#reconnect(target, { hostKey })
    for (const host of this.list.view.hosts)
      if (host.question?.kind === asked) this.#reconnect(host.target, secrets)
      else if (!['done', 'installing'].includes(host.phase)) this.#logins.update(host.target, secrets)
  }

  retry(target: string): void {
    if (!['installing', 'done', 'waiting', 'cleaning'].includes(this.list.host(target)?.phase ?? 'done'))
      void this.#connect(target)
  }

  remove(target: string): void {
    const { hosts, founder } = this.list.view
    this.#logins.forget(target)
    // Its cluster still exists, so the waiting hosts join it instead of creating a second one.
    if (founder === target && this.list.host(target)?.cluster) this.list.set({ mode: 'join' })
    this.list.set({ hosts: hosts.filter((host) => host.target !== target) })
    this.#cancel(target)
  }

  /** Uninstalls the agent, because leftovers would prevent the host from joining another cluster. */
  async clean(target: string, remove: boolean): Promise<void> {
    const { mode, founder, hosts } = this.list.view
    // Cleaning the first host destroys the cluster that the others were going to join.
    if (mode === 'create' && founder === target)
      for (const host of hosts) this.list.change(host.target, { cluster: null })
    this.list.change(target, { phase: 'cleaning', question: null, failure: null, cluster: null })
    this.#cancel(target)
    try {
      const host = await this.#logins.connect(target)
      if (!host) return
      await this.#engine.uninstall(host, { data: true, ask: this.#ports.membership.ask }, (line) =>
        this.list.appendLine(target, line),
      )
    } catch (error) {
      return this.#stop(target, error)
    }
    if (remove) return this.remove(target)
    this.list.change(target, { steps: [], sent: null })
    await this.#connect(target)
  }

  install(clusterName = this.#clusterName): void {
    this.#clusterName = clusterName
    const cluster = this.#selected()
    for (const { target, phase, cluster: before } of this.list.view.hosts) {
      if (phase !== 'ready' || !this.list.passesChecks(target)) continue
      this.#chosen.add(target)
      this.list.change(target, { phase: 'waiting', cluster: cluster ?? before })
    }
    this.#startWaiting()
  }

  get password(): CreatedCluster | undefined {
    return this.#password?.created
  }

  confirmPasswordSaved(): void {
    const { created } = this.list.view
    this.#password?.saved.resolve()
    this.#password = undefined
    if (created) this.list.set({ created: { ...created, passwordSaved: true } })
    this.#save()
  }

  /** Ends the wizard. Installations in progress continue. */
  finish(): void {
    const active = this.list.view.hosts.filter(
      ({ target, phase }) => this.#chosen.has(target) && phase !== 'done',
    )
    for (const { target } of this.list.view.hosts)
      if (!active.some((one) => one.target === target)) this.#logins.forget(target)
    const founder = active.find((one) => one.target === this.list.view.founder)?.target ?? null
    this.list.set({ hosts: active, founder, created: null, mode: 'join' })
    this.#save()
  }

  #reconnect(target: string, more: Partial<Login>): void {
    this.#logins.update(target, more)
    void this.#connect(target)
  }

  /** Returns the cluster that newly chosen hosts will join. */
  #selected(): HostView['cluster'] {
    const selected = this.list.view.mode === 'join' ? this.#ports.membership.selected() : undefined
    return selected ? { id: selected.id, name: selected.name } : null
  }

  #wanted = async (target: string) => {
    const cluster = (this.list.host(target)?.cluster ?? this.#selected())?.id
    const platforms = cluster ? undefined : await this.#ports.agents.platforms()
    // If the cluster is unreachable, the installation reports that.
    const members = cluster
      ? await this.#ports.membership.ask(cluster, onboarding.nodeAddresses).catch(() => [])
      : []
    const listed = this.list.view.hosts.flatMap((host) => this.#logins.host(host.target)?.address ?? [])
    return {
      ...(platforms && { platforms }),
      nodes: [...members, ...listed],
      ...this.#choices(target),
      ...(cluster === undefined ? {} : { cluster }),
    }
  }

  #choices(target: string): { tieBreaker?: true; storeDir?: string } {
    const { tieBreaker, storeDir } = this.list.host(target) ?? {}
    return tieBreaker ? { tieBreaker } : storeDir ? { storeDir } : {}
  }

  /** Cancels a host's installation, so that another host can create the cluster. */
  #cancel(target: string): void {
    this.#chosen.delete(target)
    if (this.list.view.founder === target && !this.#password) this.list.set({ founder: null })
    this.#startWaiting()
  }

  async #connect(target: string): Promise<void> {
    this.list.change(target, { phase: 'connecting', question: null, failure: null })
    try {
      const host = await this.#logins.connect(target)
      if (!host) return
      this.list.change(target, { phase: 'checking', checks: [] })
      await this.#engine.preflight(host, await this.#wanted(target), showCheck(this.list, target))
      const resumes = this.#chosen.has(target) && this.list.passesChecks(target)
      this.list.change(target, { phase: resumes ? 'waiting' : 'ready' })
      this.#startWaiting()
      this.checks.repeatFirewalls()
    } catch (error) {
      this.#stop(target, error)
    }
  }

  #stop(target: string, error: unknown): void {
    const question = questionOf(error)
    if (question) this.list.change(target, { phase: 'asking', question })
    else this.list.change(target, { phase: 'stopped', failure: failureOf(error) })
  }

  /** Starts all waiting hosts if the cluster exists, and otherwise only the one that creates it. */
  #startWaiting(): void {
    for (const { target, phase } of this.list.view.hosts) {
      if (phase !== 'waiting') continue
      if (this.list.view.mode === 'create') {
        if (this.list.view.founder === null) this.list.set({ founder: target })
        if (this.list.view.founder !== target) continue
      }
      void this.#install(target)
    }
    // Save the first host, or another one could create a second cluster after a restart.
    this.#save()
  }

  async #install(target: string): Promise<void> {
    const host = this.#logins.host(target)
    if (!host) return
    this.list.change(target, { phase: 'installing', failure: null, steps: [], sent: null })
    try {
      const storeDir = onboarding.storeDirOf(this.list.host(target)?.checks ?? [])
      const mode = this.#mode(target)
      const show = showProgress(this.list, target)
      // A cluster that was just created runs the app's own agent.
      const cluster = mode.kind === 'join' && !this.list.view.created ? mode.cluster : undefined
      const installed = await this.#ports.agents.use({ host, cluster, show }, (bundles) =>
        this.#engine.install(host, { bundles, mode, storeDir, ...this.#choices(target) }, show),
      )
      if (!this.#choices(target).tieBreaker) await this.#ports.membership.saveAddress(installed)
      this.list.change(target, { phase: 'done', node: installed.name })
      this.#chosen.delete(target)
      this.#logins.forget(target)
      this.#save()
    } catch (error) {
      this.#stop(target, error)
    }
  }

  #mode(target: string): InstallMode {
    const { membership } = this.#ports
    const { id = '' } = this.list.host(target)?.cluster ?? {}
    if (this.list.view.mode === 'join') return membership.joinMode(id)
    return {
      kind: 'create',
      clusterName: this.#clusterName,
      logIn: (created) => this.#onClusterCreated(target, created),
    }
  }

  /** The host stores the password until the user has saved it, so it is selected again if the app exits first. */
  async #onClusterCreated(target: string, created: CreatedCluster): Promise<void> {
    const { cluster } = created
    const wasLoggedIn = this.list.host(target)?.cluster?.id === cluster.id
    const passwordSaved = await this.#ports.membership.logIn(created).then(
      () => false,
      (error: unknown) => {
        // The login worked before, so the user has since changed the password.
        if (wasLoggedIn && error instanceof ProblemError && error.code === 'bad_credentials') return true
        throw error
      },
    )
    for (const one of this.#chosen) this.list.change(one, { cluster })
    const saved = Promise.withResolvers<void>()
    this.#password = passwordSaved ? undefined : { created, saved }
    this.list.set({ mode: 'join', created: { name: cluster.name, passwordSaved } })
    this.#startWaiting()
    if (!passwordSaved) await saved.promise
  }

  /** Saves the addresses needed to resume after a restart, but never a password. */
  #save(): void {
    const logins = this.list.view.hosts
      .filter(({ target }) => this.#chosen.has(target))
      .map(({ target, cluster, ignored }) => ({
        ...this.#logins.withoutSecrets(target),
        cluster,
        ignored,
        ...this.#choices(target),
      }))
    const mode = this.#password ? 'create' : this.list.view.mode
    const { founder } = this.list.view
    this.#ports.unfinished.write(
      logins.length
        ? { mode, clusterName: this.#clusterName, logins, ...(founder === null ? {} : { founder }) }
        : undefined,
    )
  }
}
