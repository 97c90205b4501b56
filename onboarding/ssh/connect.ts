import os from 'node:os'
import path from 'node:path'
import ssh2, {
  type AnyAuthMethod,
  type AuthenticationType,
  type Client,
  type ServerHostKeyAlgorithm,
} from 'ssh2'
import type { Message } from '../../contract/messages/catalog.ts'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../host-error.ts'
import { type HostKeyVerifier, hostKeyVerifier } from './host-key.ts'
import { type Host, type Rights, runOn, tryPassword } from './host.ts'
import { keysOf } from './known-hosts.ts'
import { authMethods, type Login } from './login.ts'
import { knownName, parseTarget, type Target } from './target.ts'

/**
 * Logs in over SSH and verifies root access. Throws HostError. For these codes, the caller asks the user and connects again:
 * `host_key_unknown` (show `error.hostKey`, then pass `login.hostKey`), `passphrase_needed`, `login_refused` and
 * `sudo_password_needed`. Confirmed host keys are saved in `knownHosts`; those in `~/.ssh/known_hosts` are also trusted.
 */
export async function connect(login: Login, knownHosts: string): Promise<Host> {
  const target = parseTarget(login.target)
  const name = knownName(target)
  const files = [knownHosts, path.join(os.homedir(), '.ssh/known_hosts')]
  const key = hostKeyVerifier(name, await keysOf(name, files), login.hostKey, knownHosts)
  const { methods, locked } = await authMethods(login, target.user)
  const client = await logIn(target, key, methods, locked)
  try {
    await key.save()
    const rights = await rightsOf(client, target, login.sudoPassword ?? login.password)
    const run: Host['run'] = (script, options) => runOn(client, rights, script, options)
    const { out } = await run('echo "$SSH_CONNECTION"', { asUser: true })
    return {
      target: login.target,
      user: target.user,
      rights: rights.kind,
      address: out.trim().split(' ')[2] ?? target.host,
      run,
      client,
      close: () => client.end(),
    }
  } catch (error) {
    client.end()
    throw error
  }
}

function logIn(
  target: Target,
  key: HostKeyVerifier,
  methods: readonly AnyAuthMethod[],
  locked: readonly string[],
): Promise<Client> {
  const client = new ssh2.Client()
  const taken: { refusal?: HostError; by?: readonly string[] } = {}
  const left = [...methods]
  return new Promise((resolve, reject) => {
    client.on('ready', () => resolve(client))
    // The listener stays after the login. A running command learns of errors through its own channel.
    client.on('error', (error: Error & { level?: string }) =>
      reject(taken.refusal ?? explain(error, target, { tried: methods, by: taken.by, locked })),
    )
    client.on('close', () => reject(unreachable(target, message('ssh.closed'))))
    client.connect({
      host: target.host,
      port: target.port,
      username: target.user,
      readyTimeout: 20_000,
      keepaliveInterval: 5_000,
      keepaliveCountMax: 4,
      algorithms: {
        serverHostKey: { prepend: key.algorithms as ServerHostKeyAlgorithm[], append: [], remove: [] },
      },
      hostVerifier: (shown: Buffer) => {
        taken.refusal = key.verify(shown)
        return taken.refusal === undefined
      },
      authHandler: (methodsLeft: AuthenticationType[] | null, _partial, next) => {
        if (methodsLeft) taken.by = methodsLeft
        // The reply to "none" lists the authentication methods that the host accepts.
        if (!methodsLeft) return next({ type: 'none', username: target.user })
        const one = left.shift()
        next(one ?? (false as unknown as AuthenticationType))
      },
    })
  })
}

interface Attempt {
  readonly tried: readonly AnyAuthMethod[]
  readonly by: readonly string[] | undefined
  readonly locked: readonly string[]
}

function explain(
  error: Error & { level?: string; code?: string },
  target: Target,
  { tried, by, locked }: Attempt,
): HostError {
  if (error.level === 'client-authentication') {
    if (locked[0] !== undefined && !tried.some(({ type }) => type === 'password'))
      return new HostError('passphrase_needed', message('key.locked', { file: locked[0] }))
    const methods = by?.filter((one) => one !== 'none').join(', ')
    const hint = message('login_refused')
    const at = { user: target.user, host: knownName(target) }
    return new HostError(
      'login_refused',
      message(tried.length ? 'ssh.loginFailed' : 'ssh.noCredentials', at),
      {
        hint: methods ? message('ssh.methods', { hint, methods }) : hint,
        cause: error,
      },
    )
  }
  const reasons: Record<string, Message> = {
    ECONNREFUSED: message('ssh.refused'),
    ENOTFOUND: message('ssh.unknownName'),
    EAI_AGAIN: message('ssh.dnsFailure'),
    EHOSTUNREACH: message('ssh.noRoute'),
    ENETUNREACH: message('ssh.noRoute'),
    ETIMEDOUT: message('ssh.timeout'),
  }
  const reason =
    reasons[error.code ?? ''] ?? (error.level === 'client-timeout' ? message('ssh.timeout') : error.message)
  return unreachable(target, reason, error)
}

const unreachable = ({ host, port }: Target, reason: Message | string, cause?: Error): HostError =>
  new HostError('unreachable', message('ssh.cannotConnect', { host, port, reason }), { cause })

/** Finds out how to become root, and uses the password only if sudo requires it. */
async function rightsOf(client: Client, target: Target, password: string | undefined): Promise<Rights> {
  const who = await runOn(client, { kind: 'root' }, 'id -u')
  if (who.out.trim() === '0') return { kind: 'root' }
  const free = await runOn(client, { kind: 'sudo' }, 'id -u')
  if (free.out.trim() === '0') return { kind: 'sudo' }
  const at = { user: target.user, host: target.host }
  if (free.code === 127)
    throw new HostError('sudo_refused', message('sudo.missing', at), { hint: message('sudo.missingHint') })
  if (password === undefined) throw new HostError('sudo_password_needed', message('sudo.passwordNeeded', at))
  const asked = await tryPassword(client, password)
  if (asked.out.trim() === '0') return { kind: 'sudo password', password }
  if (/not in the sudoers|may not run sudo|not allowed/i.test(asked.err))
    throw new HostError('sudo_refused', message('sudo.denied', at), {
      command: `usermod -aG sudo '${target.user}'`,
    })
  if (/tty/i.test(asked.err))
    throw new HostError('sudo_refused', message('sudo.tty', at), { hint: message('sudo.ttyHint') })
  throw new HostError('sudo_password_needed', message('sudo.wrongPassword', at))
}
