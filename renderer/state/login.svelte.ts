import { urlOf } from '../../contract/api/client.ts'
import type { LoginReply, Version } from '../../contract/api/objects.ts'
import type { User } from '../../contract/cluster/users.ts'
import { type Action, type AccessTarget, permits, type UserActor } from '../../contract/api/permission.ts'
import type { Access } from '../../contract/api/route.ts'
import type { ProblemError } from '../../contract/api/problem.ts'
import { type RouteId, routes } from '../../contract/api/routes.ts'
import { type Api, problemFrom } from '../api/client.ts'
import { inDesktop } from '../api/desktop.ts'
import { backOff, sleep } from '../api/retry.ts'
import { forgetDrafts } from './drafts.ts'

/**
 * The login state. `must-change` means that the user must replace a one-time password before doing anything
 * else.
 */
export type LoginStatus = 'asking' | 'logged-out' | 'must-change' | 'logged-in'

/** Returns false for access kinds that are not permission checks, such as public routes. */
const isAction = (access: Access): access is Action => access.includes(':')

/** Tracks the logged-in user. The login token is in an HttpOnly cookie and is never stored here. */
export class Login {
  readonly #api: Api
  #status = $state<LoginStatus>('asking')
  #user = $state<string | undefined>(undefined)
  #me = $state.raw<User | undefined>(undefined)
  /** The user's identity provider, or `local`. */
  #source: string | undefined
  #version = $state.raw<Version | undefined>(undefined)
  /** Set while the initial request keeps failing. */
  #problem = $state.raw<ProblemError | undefined>(undefined)

  readonly #leaveTo: (url: string) => void

  constructor(api: Api, leaveTo = (url: string) => location.assign(url)) {
    this.#api = api
    this.#leaveTo = leaveTo
  }

  get status(): LoginStatus {
    return this.#status
  }
  get user(): string | undefined {
    return this.#user
  }
  /** The user's account, as last read. */
  get me(): User | undefined {
    return this.#me
  }
  /** False until the account has loaded. Only admins are shown Raft details, such as the leader and the voters. */
  get isAdmin(): boolean {
    return this.#me?.role === 'admin'
  }
  get version(): Version | undefined {
    return this.#version
  }
  get problem(): ProblemError | undefined {
    return this.#problem
  }

  /** Returns whether the user owns the object. */
  owns({ owner }: { readonly owner: string }): boolean {
    return owner.replace(/^user:/, '') === this.#user
  }

  /** The user as the permission evaluator takes them. Undefined until their account has been read. */
  get actor(): UserActor | undefined {
    if (!this.#me) return undefined
    const { name, role, teams = [] } = this.#me
    return { kind: 'user', name, role, teams: Object.fromEntries(teams.map((one) => [one.team, one.role])) }
  }

  /** Returns whether the user may call a route. Returns false until the account has loaded. */
  may(route: RouteId, target?: AccessTarget): boolean {
    const { actor } = this
    const { access } = routes[route]
    return !!actor && isAction(access) && permits(actor, access, target)
  }

  /** Reloads the user's account, because the role or teams may have changed. */
  async readMe(): Promise<void> {
    this.#me = await this.#api.call('me.get', {}).catch(() => this.#me)
  }

  async open(): Promise<void> {
    void this.#readVersion()
    for (let failures = 0; this.#status === 'asking'; failures++)
      try {
        const me = await this.#api.call('me.get', {})
        this.#me = me
        this.#source = me.source
        this.#loggedIn(me.name, me.must_change)
      } catch (error) {
        const problem = problemFrom(error)
        if (problem.code === 'unauthenticated') this.#status = 'logged-out'
        else {
          this.#problem = problem
          await sleep(backOff(failures))
        }
      }
  }

  async logIn(user: string, password: string): Promise<void> {
    this.entered(await this.#api.call('login.create', { body: { user, password } }))
  }

  /** Records a successful login by any method. */
  entered({ user, must_change }: LoginReply): void {
    this.#loggedIn(user, must_change)
    void this.readMe()
  }

  /** Changes the user's password. */
  async choosePassword(old: string, chosen: string): Promise<void> {
    await this.#api.call('me.set_password', { body: { old, new: chosen } })
    this.#status = 'logged-in'
  }

  /** Rejects if the agent has not ended the login, because a reload would then log in again. */
  async logOut(): Promise<void> {
    const provider = await this.#providerWithPages()
    await this.#api.call('login.delete', {}).catch((error: unknown) => {
      if (problemFrom(error).code !== 'unauthenticated') throw error
    })
    this.ended()
    forgetDrafts()
    // In a browser, also log out of the provider. Otherwise, anyone at this computer could log in again with one click.
    if (provider && !inDesktop()) this.#leaveTo(urlOf(routes['login.end'], { params: { provider } }))
  }

  async #providerWithPages(): Promise<string | undefined> {
    const name = this.#source
    if (name === undefined || name === 'local') return undefined
    const known = await this.#api.call('identityProviders.public', {}).catch(() => ({ items: [] }))
    return known.items.some((one) => one.name === name && one.kind === 'oidc') ? name : undefined
  }

  /** Records that the login has ended. */
  ended(): void {
    this.#status = 'logged-out'
    this.#user = undefined
    this.#me = undefined
    this.#source = undefined
  }

  #loggedIn(user: string, mustChange = false): void {
    this.#problem = undefined
    this.#user = user
    this.#status = mustChange ? 'must-change' : 'logged-in'
  }

  async #readVersion(): Promise<void> {
    for (let failures = 0; !this.#version; failures++)
      try {
        this.#version = await this.#api.call('version.get', {})
      } catch {
        await sleep(backOff(failures))
      }
  }
}
