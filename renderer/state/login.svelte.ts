import { urlOf } from '../../contract/api/client.ts'
import type { LoginReply, Version } from '../../contract/api/objects.ts'
import type { User } from '../../contract/cluster/users.ts'
import { type Action, type AccessTarget, permits } from '../../contract/api/permission.ts'
import type { Access } from '../../contract/api/route.ts'
import type { ProblemError } from '../../contract/api/problem.ts'
import { type RouteId, routes } from '../../contract/api/routes.ts'
import { type Api, problemFrom } from '../api/client.ts'
import { inDesktop } from '../api/desktop.ts'
import { backOff, sleep } from '../api/retry.ts'
import { forgetDrafts } from './drafts.ts'

/** must-change: signed in with a one-time password, and good for nothing before another one is chosen. */
export type LoginStatus = 'asking' | 'logged-out' | 'must-change' | 'logged-in'

/** Not one of the doors that are there before anybody is signed in. */
const isAction = (access: Access): access is Action => access.includes(':')

/** Who is signed in. The token lives in a cookie that scripts cannot read; nothing of it is kept here. */
export class Login {
  readonly #api: Api
  #status = $state<LoginStatus>('asking')
  #user = $state<string | undefined>(undefined)
  #me = $state.raw<User | undefined>(undefined)
  /** Who vouched for them: a provider's name, or local. */
  #source: string | undefined
  #version = $state.raw<Version | undefined>(undefined)
  /** Set while the very first question goes unanswered. */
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
  /** Their account, as it was last read. */
  get me(): User | undefined {
    return this.#me
  }
  get version(): Version | undefined {
    return this.#version
  }
  get problem(): ProblemError | undefined {
    return this.#problem
  }

  /** It is their own work. */
  owns({ owner }: { readonly owner: string }): boolean {
    return owner.replace(/^user:/, '') === this.#user
  }

  /** What they may not do is not offered; nothing is before it is known who they are. */
  may(route: RouteId, asked?: AccessTarget): boolean {
    if (!this.#me) return false
    const { name, role, teams = [] } = this.#me
    const actor = {
      kind: 'user',
      name,
      role,
      teams: Object.fromEntries(teams.map((one) => [one.team, one.role])),
    } as const
    const { access } = routes[route]
    return isAction(access) && permits(actor, access, asked)
  }

  /** What they are may have changed. */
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

  /** The cluster let them in, by whatever way. */
  entered({ user, must_change }: LoginReply): void {
    this.#loggedIn(user, must_change)
    void this.readMe()
  }

  /** In place of a one-time password. */
  async choosePassword(old: string, chosen: string): Promise<void> {
    await this.#api.call('me.set_password', { body: { old, new: chosen } })
    this.#status = 'logged-in'
  }

  async logOut(): Promise<void> {
    const provider = await this.#providerWithPages()
    await this.#api.call('login.delete', {}).catch(() => undefined)
    this.ended()
    forgetDrafts()
    // Else the next click on its button would let anybody at this screen in again, without a word. The app has no page of it open.
    if (provider && !inDesktop()) this.#leaveTo(urlOf(routes['login.end'], { params: { provider } }))
  }

  async #providerWithPages(): Promise<string | undefined> {
    const name = this.#source
    if (name === undefined || name === 'local') return undefined
    const known = await this.#api.call('identityProviders.public', {}).catch(() => ({ items: [] }))
    return known.items.some((one) => one.name === name && one.kind === 'oidc') ? name : undefined
  }

  /** The server no longer knows us. */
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
