import type { connect, Host, Login } from '../../../onboarding/index.ts'

/** The SSH credentials and open connection of each host. Passwords exist only here, until the host is installed. */
export class SshLogins {
  readonly #connect: typeof connect
  readonly #knownHosts: string
  readonly #logins = new Map<string, Login>()
  readonly #open = new Map<string, Host>()

  constructor(how: typeof connect, knownHosts: string) {
    this.#connect = how
    this.#knownHosts = knownHosts
  }

  host = (target: string): Host | undefined => this.#open.get(target)

  update(target: string, more: Partial<Login>): void {
    this.#logins.set(target, { ...this.#logins.get(target), ...more, target })
  }

  /** Reconnects to a host. Returns undefined if it was removed meanwhile. Throws HostError. */
  async connect(target: string): Promise<Host | undefined> {
    const login = this.#logins.get(target)
    this.#open.get(target)?.close()
    this.#open.delete(target)
    if (!login) return undefined
    const host = await this.#connect(login, this.#knownHosts)
    if (this.#logins.has(target)) this.#open.set(target, host)
    else host.close()
    return this.#open.get(target)
  }

  forget(target: string): void {
    this.#logins.delete(target)
    this.#open.get(target)?.close()
    this.#open.delete(target)
  }

  /** Returns the parts of a login that may be saved to disk: the address and the key path. */
  withoutSecrets(target: string): Pick<Login, 'target' | 'identity'> {
    const identity = this.#logins.get(target)?.identity
    return identity === undefined ? { target } : { target, identity }
  }
}
