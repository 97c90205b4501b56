import { ProblemError } from '../../contract/api/problem.ts'
import type { Transport } from '../../client/transport.ts'
import { openTransport } from './client.ts'
import type { Profile } from './profiles.ts'

/** Login tokens by cluster ID: a Vault, or a Map that lasts until the app exits. */
export interface LoginTokens {
  get(cluster: string): string | undefined
  set(cluster: string, token: string): unknown
  delete(cluster: string): unknown
}

export interface Login {
  readonly transport: Transport
  readonly token: string
  /** Aborts when the user logs out, logs in again or switches clusters. */
  readonly ended: AbortSignal
}

/** The selected cluster, its connection and its login. Tokens are stored here, never in the page. */
export class CurrentCluster {
  readonly #tokens: LoginTokens
  readonly #note: (line: string) => void
  readonly #listeners: (() => void)[] = []
  #open: { profile: Profile; transport: Transport } | undefined
  #login: Login | undefined
  #ending = new AbortController()

  constructor(
    tokens: LoginTokens = new Map<string, string>(),
    note: (line: string) => void = () => undefined,
  ) {
    this.#tokens = tokens
    this.#note = note
  }

  get profile(): Profile | undefined {
    return this.#open?.profile
  }
  get transport(): Transport | undefined {
    return this.#open?.transport
  }
  get token(): string | undefined {
    return this.#open && this.tokenOf(this.#open.profile.id)
  }

  /** Returns the same object until the login ends. Throws ProblemError `unauthenticated`. */
  login(): Login {
    const { transport, token } = this
    if (!transport || !token) throw new ProblemError('unauthenticated')
    return (this.#login ??= { transport, token, ended: this.#ending.signal })
  }

  /** Returns the login token of any saved cluster. */
  tokenOf(id: string): string | undefined {
    return this.#tokens.get(id)
  }

  /** Registers a listener for cluster switches, logins and logouts. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /** Stores a login token. `id` is the cluster that issued it. Default: the selected cluster. */
  loggedIn(token: string, id = this.#open?.profile.id): void {
    if (id !== undefined) this.#tokens.set(id, token)
    this.#changed()
  }
  loggedOut(): void {
    if (this.#open) this.#tokens.delete(this.#open.profile.id)
    this.#changed()
  }
  forget(id: string): void {
    this.#tokens.delete(id)
  }

  /** Switches to another cluster, and closes the connections to the previous one. */
  select(profile: Profile | undefined): void {
    const before = this.#open
    this.#open = profile && { profile, transport: openTransport({ ...profile, onFailure: this.#note }) }
    this.#changed()
    before?.transport.close()
  }

  #changed(): void {
    if (this.#login?.transport !== this.transport || this.#login?.token !== this.token) {
      this.#ending.abort()
      this.#ending = new AbortController()
      this.#login = undefined
    }
    for (const listener of this.#listeners) listener()
  }
}
