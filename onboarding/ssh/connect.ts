import os from 'node:os'
import path from 'node:path'
import ssh2, {
  type AnyAuthMethod,
  type AuthenticationType,
  type Client,
  type ServerHostKeyAlgorithm,
} from 'ssh2'
import { HostError } from '../host-error.ts'
import { type HostKeyJudge, hostKeyJudge } from './host-key.ts'
import { type Host, type Rights, runOn, tryPassword } from './host.ts'
import { keysOf } from './known-hosts.ts'
import { authMethods, type Login } from './login.ts'
import { knownName, parseTarget, type Target } from './target.ts'

/**
 * Signs in and makes sure of root's rights. Throws HostError; with these codes the caller asks a person and connects
 * again: `host_key_unknown` (`error.hostKey`, then `login.hostKey`), `passphrase_needed`, `login_refused`,
 * `sudo_password_needed`. Keys that were confirmed are remembered in `knownHosts`; those in `~/.ssh/known_hosts` count too.
 */
export async function connect(login: Login, knownHosts: string): Promise<Host> {
  const target = parseTarget(login.target)
  const name = knownName(target)
  const files = [knownHosts, path.join(os.homedir(), '.ssh/known_hosts')]
  const key = hostKeyJudge(name, await keysOf(name, files), login.hostKey, knownHosts)
  const { methods, locked } = await authMethods(login, target.user)
  const client = await signIn(target, key, methods, locked)
  try {
    await key.keep()
    const rights = await rightsOf(client, target, login.sudoPassword ?? login.password)
    const run: Host['run'] = (script, options) => runOn(client, rights, script, options)
    const { out } = await run('echo "$SSH_CONNECTION"', { plain: true })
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

function signIn(
  target: Target,
  key: HostKeyJudge,
  methods: readonly AnyAuthMethod[],
  locked: readonly string[],
): Promise<Client> {
  const client = new ssh2.Client()
  const taken: { refusal?: HostError; by?: readonly string[] } = {}
  const left = [...methods]
  return new Promise((resolve, reject) => {
    client.on('ready', () => resolve(client))
    // Also after the sign-in: what runs then hears of it by its own channel.
    client.on('error', (error: Error & { level?: string }) =>
      reject(taken.refusal ?? explain(error, target, { tried: methods, by: taken.by, locked })),
    )
    client.on('close', () => reject(new HostError('unreachable', `${target.host} ended the connection`)))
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
        taken.refusal = key.judge(shown)
        return taken.refusal === undefined
      },
      authHandler: (methodsLeft: AuthenticationType[] | null, _partial, next) => {
        if (methodsLeft) taken.by = methodsLeft
        // The first answer tells by which ways the host lets anybody in.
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
  const at = `${target.host} port ${target.port}`
  if (error.level === 'client-authentication') {
    if (locked[0] !== undefined && !tried.some(({ type }) => type === 'password'))
      return new HostError(
        'passphrase_needed',
        `${locked[0]} is protected by a passphrase, and ${at} took nothing else`,
      )
    const ways = by?.filter((one) => one !== 'none') ?? []
    const takes = ways.length ? ` It takes: ${ways.join(', ')}.` : ''
    const what = tried.length ? 'did not let' : 'was given no key and no password to let'
    return new HostError('login_refused', `${at} ${what} ${target.user} in`, {
      hint: `Check user name, password and key.${takes}`,
      cause: error,
    })
  }
  const reasons: Record<string, string> = {
    ECONNREFUSED: `nothing listens at ${at}`,
    ENOTFOUND: `there is no host named ${target.host}`,
    EAI_AGAIN: `the name ${target.host} could not be looked up`,
    EHOSTUNREACH: `there is no way to ${target.host}`,
    ENETUNREACH: `there is no way to ${target.host}`,
    ETIMEDOUT: `${at} does not answer`,
  }
  const reason =
    reasons[error.code ?? ''] ??
    (error.level === 'client-timeout' ? `${at} does not answer` : `${at}: ${error.message}`)
  return new HostError('unreachable', reason, { cause: error })
}

/** Finds out how to become root, without asking for more than is needed. */
async function rightsOf(client: Client, target: Target, password: string | undefined): Promise<Rights> {
  const who = await runOn(client, { kind: 'root' }, 'id -u')
  if (who.out.trim() === '0') return { kind: 'root' }
  const free = await runOn(client, { kind: 'sudo' }, 'id -u')
  if (free.out.trim() === '0') return { kind: 'sudo' }
  const at = `${target.user} on ${target.host}`
  if (free.code === 127)
    throw new HostError(
      'sudo_refused',
      `there is no sudo on ${target.host}, and ${target.user} is not root`,
      { hint: 'Sign in as root, or install sudo there.' },
    )
  if (password === undefined)
    throw new HostError('sudo_password_needed', `sudo asks for the password of ${at}`)
  const asked = await tryPassword(client, password)
  if (asked.out.trim() === '0') return { kind: 'sudo password', password }
  if (/not in the sudoers|may not run sudo|not allowed/i.test(asked.err))
    throw new HostError('sudo_refused', `${at} may not use sudo`, {
      command: `usermod -aG sudo '${target.user}'`,
    })
  if (/tty/i.test(asked.err))
    throw new HostError('sudo_refused', `sudo on ${target.host} wants a terminal`, {
      hint: 'Take "Defaults requiretty" out of its sudoers file, or sign in as root.',
    })
  throw new HostError('sudo_password_needed', `sudo refused the password of ${at}`)
}
