import { ProblemError } from '../../../contract/api/problem.ts'
import * as onboarding from '../../../onboarding/index.ts'
import type { Founded, Login, Role } from '../../../onboarding/index.ts'
import type { HostsView, HostView } from '../../bridge/hosts.ts'
import { Board, type Decided, freshHost } from './board.ts'
import type { Bundles } from './bundles.ts'
import { HostChecks } from './checks.ts'
import type { Membership } from './membership.ts'
import { HostSignIns } from './sign-ins.ts'
import { showCheck, showProgress } from './show.ts'
import { questionOf, troubleOf } from './trouble.ts'
import type { Unfinished } from './unfinished.ts'

export interface HostsPorts {
  /** Where confirmed host keys are kept. */
  readonly knownHosts: string
  readonly bundles: Bundles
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
  readonly board = new Board()
  readonly checks: HostChecks
  readonly #ports: HostsPorts
  readonly #engine: NonNullable<HostsPorts['engine']>
  readonly #signIns: HostSignIns
  /** The hosts that the user chose to install. They resume automatically after reconnecting. */
  readonly #chosen = new Set<string>()
  #clusterName = 'lab'
  #password: { founded: Founded; kept: PromiseWithResolvers<void> } | undefined

  constructor(ports: HostsPorts) {
    this.#ports = ports
    this.#engine = ports.engine ?? onboarding
    this.#signIns = new HostSignIns(this.#engine.connect, ports.knownHosts)
    const { board } = this
    this.checks = new HostChecks({
      engine: this.#engine,
      board,
      signIns: this.#signIns,
      wanted: this.#wanted,
    })
    const before = ports.unfinished.read()
    if (!before) return
    this.#clusterName = before.clusterName
    this.board.set({ aim: before.aim, founder: before.founder ?? null })
    for (const { cluster = null, ignored = [], ...login } of before.logins)
      this.add(login, { cluster, ignored })
    for (const { target } of before.logins) this.#chosen.add(target)
  }

  /** Whether the creation of a cluster is unfinished. */
  get isCreating(): boolean {
    return this.board.view.aim === 'create' && this.#chosen.size > 0
  }

  begin(aim: HostsView['aim']): void {
    const { view } = this.board
    // A user who returns to the page finds the work in progress unchanged.
    if (view.aim === aim || view.founded || this.#chosen.size > 0) return
    this.board.set({ aim })
    for (const { target } of view.hosts) void this.#connect(target)
  }

  add(login: Login, decided?: Decided): void {
    const { target } = login
    if (this.board.host(target)) return
    this.#signIns.learn(target, login)
    this.board.set({ hosts: [...this.board.view.hosts, freshHost(target, decided)] })
    void this.#connect(target)
  }

  /** Applies an answer. Passwords are also used for the other hosts, so the user is asked only once. */
  answer({
    target,
    hostKey,
    ...secrets
  }: Pick<Login, 'target' | 'hostKey' | 'password' | 'passphrase' | 'sudoPassword'>): void {
    const asked = this.board.host(target)?.question?.kind
    if (asked === undefined) return
    if (hostKey !== undefined) return this.#reconnect(target, { hostKey })
    for (const host of this.board.view.hosts)
      if (host.question?.kind === asked) this.#reconnect(host.target, secrets)
      else if (!['done', 'installing'].includes(host.phase)) this.#signIns.learn(host.target, secrets)
  }

  retry(target: string): void {
    if (!['installing', 'done', 'waiting', 'cleaning'].includes(this.board.host(target)?.phase ?? 'done'))
      void this.#connect(target)
  }

  remove(target: string): void {
    const { hosts, founder } = this.board.view
    this.#signIns.forget(target)
    // Its cluster still exists, so the waiting hosts join it instead of creating a second one.
    if (founder === target && this.board.host(target)?.cluster) this.board.set({ aim: 'join' })
    this.board.set({ hosts: hosts.filter((host) => host.target !== target) })
    this.#cancel(target)
  }

  /** Uninstalls the agent, because leftovers would prevent the host from joining another cluster. */
  async clean(target: string, remove: boolean): Promise<void> {
    const { aim, founder, hosts } = this.board.view
    // Cleaning the first host destroys the cluster that the others were going to join.
    if (aim === 'create' && founder === target)
      for (const host of hosts) this.board.change(host.target, { cluster: null })
    this.board.change(target, { phase: 'cleaning', question: null, trouble: null, cluster: null })
    this.#cancel(target)
    try {
      const host = await this.#signIns.connect(target)
      if (!host) return
      await this.#engine.uninstall(host, { data: true }, (line) => this.board.say(target, line))
    } catch (error) {
      return this.#stop(target, error)
    }
    if (remove) return this.remove(target)
    this.board.change(target, { steps: [], sent: null })
    await this.#connect(target)
  }

  install(clusterName = this.#clusterName): void {
    this.#clusterName = clusterName
    const cluster = this.#shown()
    for (const { target, phase, cluster: before } of this.board.view.hosts) {
      if (phase !== 'ready' || !this.board.isFit(target)) continue
      this.#chosen.add(target)
      this.board.change(target, { phase: 'waiting', cluster: cluster ?? before })
    }
    this.#startWaiting()
  }

  get password(): Founded | undefined {
    return this.#password?.founded
  }

  kept(): void {
    const { founded } = this.board.view
    this.#password?.kept.resolve()
    this.#password = undefined
    if (founded) this.board.set({ founded: { ...founded, passwordKept: true } })
    this.#save()
  }

  /** Ends the wizard. Installations in progress continue. */
  finish(): void {
    const under = this.board.view.hosts.filter(
      ({ target, phase }) => this.#chosen.has(target) && phase !== 'done',
    )
    for (const { target } of this.board.view.hosts)
      if (!under.some((one) => one.target === target)) this.#signIns.forget(target)
    const founder = under.find((one) => one.target === this.board.view.founder)?.target ?? null
    this.board.set({ hosts: under, founder, founded: null, aim: 'join' })
    this.#save()
  }

  #reconnect(target: string, more: Partial<Login>): void {
    this.#signIns.learn(target, more)
    void this.#connect(target)
  }

  /** Returns the cluster that newly chosen hosts will join. */
  #shown(): HostView['cluster'] {
    const shown = this.board.view.aim === 'join' ? this.#ports.membership.shown() : undefined
    return shown ? { id: shown.id, name: shown.name } : null
  }

  #wanted = async (target: string) => {
    const cluster = (this.board.host(target)?.cluster ?? this.#shown())?.id
    return { platforms: await this.#ports.bundles.platforms(), ...(cluster === undefined ? {} : { cluster }) }
  }

  /** Cancels a host's installation, so that another host can create the cluster. */
  #cancel(target: string): void {
    this.#chosen.delete(target)
    if (this.board.view.founder === target && !this.#password) this.board.set({ founder: null })
    this.#startWaiting()
  }

  async #connect(target: string): Promise<void> {
    this.board.change(target, { phase: 'connecting', question: null, trouble: null })
    try {
      const host = await this.#signIns.connect(target)
      if (!host) return
      this.board.change(target, { phase: 'looking', checks: [] })
      await this.#engine.preflight(host, await this.#wanted(target), showCheck(this.board, target))
      const goesOn = this.#chosen.has(target) && this.board.isFit(target)
      this.board.change(target, { phase: goesOn ? 'waiting' : 'ready' })
      this.#startWaiting()
    } catch (error) {
      this.#stop(target, error)
    }
  }

  #stop(target: string, error: unknown): void {
    const question = questionOf(error)
    if (question) this.board.change(target, { phase: 'asking', question })
    else this.board.change(target, { phase: 'stopped', trouble: troubleOf(error) })
  }

  /** Starts all waiting hosts if the cluster exists, and otherwise only the one that creates it. */
  #startWaiting(): void {
    for (const { target, phase } of this.board.view.hosts) {
      if (phase !== 'waiting') continue
      if (this.board.view.aim === 'create') {
        if (this.board.view.founder === null) this.board.set({ founder: target })
        if (this.board.view.founder !== target) continue
      }
      void this.#install(target)
    }
    // Save the first host, or another one could create a second cluster after a restart.
    this.#save()
  }

  async #install(target: string): Promise<void> {
    const host = this.#signIns.host(target)
    if (!host) return
    this.board.change(target, { phase: 'installing', trouble: null, steps: [], sent: null })
    try {
      const bundle = await this.#ports.bundles.for(host)
      const { name } = await this.#engine.install(
        host,
        { bundle, role: this.#role(target) },
        showProgress(this.board, target),
      )
      this.board.change(target, { phase: 'done', node: name })
      this.#chosen.delete(target)
      this.#signIns.forget(target)
      this.#save()
    } catch (error) {
      this.#stop(target, error)
    }
  }

  #role(target: string): Role {
    const { membership } = this.#ports
    const { id = '' } = this.board.host(target)?.cluster ?? {}
    if (this.board.view.aim === 'join')
      return {
        kind: 'join',
        cluster: id,
        token: () => membership.token(id),
        ready: (node) => membership.ready(id, node),
      }
    return {
      kind: 'create',
      clusterName: this.#clusterName,
      signIn: (founded) => this.#onClusterCreated(target, founded),
    }
  }

  /** The host stores the password until the user has saved it, so it is shown again if the app exits first. */
  async #onClusterCreated(target: string, founded: Founded): Promise<void> {
    const { cluster } = founded
    const wasIn = this.board.host(target)?.cluster?.id === cluster.id
    const passwordKept = await this.#ports.membership.signIn(founded).then(
      () => false,
      (error: unknown) => {
        // The login worked before, so the user has since changed the password.
        if (wasIn && error instanceof ProblemError && error.code === 'bad_credentials') return true
        throw error
      },
    )
    for (const one of this.#chosen) this.board.change(one, { cluster })
    const kept = Promise.withResolvers<void>()
    this.#password = passwordKept ? undefined : { founded, kept }
    this.board.set({ aim: 'join', founded: { name: cluster.name, passwordKept } })
    this.#startWaiting()
    if (!passwordKept) await kept.promise
  }

  /** Saves the addresses needed to resume after a restart, but never a password. */
  #save(): void {
    const logins = this.board.view.hosts
      .filter(({ target }) => this.#chosen.has(target))
      .map(({ target, cluster, ignored }) => ({ ...this.#signIns.written(target), cluster, ignored }))
    const aim = this.#password ? 'create' : this.board.view.aim
    const { founder } = this.board.view
    this.#ports.unfinished.write(
      logins.length
        ? { aim, clusterName: this.#clusterName, logins, ...(founder === null ? {} : { founder }) }
        : undefined,
    )
  }
}
