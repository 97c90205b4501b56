import { spawn } from 'node:child_process'
import { isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import ssh2, {
  type AnyAuthMethod,
  type AuthenticationType,
  type Client,
  type ServerHostKeyAlgorithm,
} from 'ssh2'
import type { Message } from '../../contract/messages/catalog.ts'
import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'
import { resolveTarget, type Target } from './config.ts'
import { type HostKeyVerifier, hostKeyVerifier } from './host-key.ts'
import { type Host, type Link, runOn } from './host.ts'
import { keysOf } from './known-hosts.ts'
import { authMethods, type Login } from './login.ts'
import { openSshLink } from './openssh.ts'
import { rightsOf } from './rights.ts'
import { forward, streamOf } from '../../client/ssh-tunnel.ts'
import { upload } from './upload.ts'

/**
 * Logs in over SSH and verifies root access. Throws HostError. For these codes, the caller asks the user and connects again:
 * `host_key_unknown` (show `error.hostKey`, then pass `login.hostKey`), `passphrase_needed`, `login_refused` and
 * `sudo_password_needed`. Confirmed host keys are saved in `knownHosts`; those that OpenSSH knows are also trusted.
 */
export async function connect(login: Login, knownHosts: string): Promise<Host> {
  const target = await resolveTarget(login.target)
  const link = await ssh2Link(login, target, knownHosts).catch(async (error: unknown) => {
    const isImpostor = error instanceof HostError && error.code === 'host_key_changed'
    const fallback = isImpostor ? undefined : await openSshLink(login)
    if (!fallback) throw error
    return fallback
  })
  try {
    const at = { user: target.user, host: target.host }
    const rights = await rightsOf(link, at, login.sudoPassword ?? login.password)
    const run: Host['run'] = (script, options) => runOn(link, rights, script, options)
    const { out } = await run('echo "$SSH_CONNECTION"', { asUser: true })
    const address = out.trim().split(' ')[2] ?? ''
    return {
      target: login.target,
      user: target.user,
      rights: rights.kind,
      // The name may mean nothing to other nodes. The installer replaces loopback with one of the host's addresses.
      address: isIP(address) ? address : '127.0.0.1',
      jump: target.proxyJump,
      run,
      upload: link.upload,
      close: link.close,
    }
  } catch (error) {
    link.close()
    throw error
  }
}

async function ssh2Link(login: Login, target: Target, knownHosts: string): Promise<Link> {
  const known = await keysOf(target.knownName, [knownHosts, ...target.knownHosts])
  const key = hostKeyVerifier(target.knownName, known, login.hostKey, knownHosts)
  const { methods, locked } = await authMethods(login, target)
  const proxy = proxyOf(target)
  try {
    const client = await logIn(target, proxy, key, { methods, locked })
    const close = () => {
      client.end()
      proxy?.destroy()
    }
    await key.save().catch((error: unknown) => {
      close()
      throw error
    })
    return {
      exec: (command, opened) => void client.exec(command, opened),
      upload: (file, progress) => upload(client, file, progress),
      close,
    }
  } catch (error) {
    proxy?.destroy()
    throw error
  }
}

/** OpenSSH logs in to jump hosts, so their settings all apply, and they never get the target's password. */
function proxyOf({ proxyJump, proxyCommand, host, port }: Target): Duplex | undefined {
  if (proxyJump) return forward(proxyJump, host, port)
  if (!proxyCommand) return undefined
  const command = process.platform === 'win32' ? proxyCommand : `exec ${proxyCommand}`
  return streamOf(spawn(command, { shell: true, windowsHide: true }))
}

function logIn(
  target: Target,
  sock: Duplex | undefined,
  key: HostKeyVerifier,
  { methods, locked }: Awaited<ReturnType<typeof authMethods>>,
): Promise<Client> {
  const client = new ssh2.Client()
  const taken: { refusal?: HostError; by?: readonly string[] } = {}
  const left = [...methods]
  return new Promise((resolve, reject) => {
    client.on('ready', () => resolve(client))
    // The listener stays after the login. A running command learns of errors through its own channel.
    client.on('error', (error: Error & { level?: string }) => {
      // After a failure of the SSH agent, ssh2 continues with the next method.
      if (error.level !== 'agent')
        reject(taken.refusal ?? explain(error, target, { tried: methods, by: taken.by, locked }))
    })
    client.on('close', () => reject(unreachable(target, message('ssh.closed'))))
    client.connect({
      host: target.host,
      port: target.port,
      username: target.user,
      ...(sock && { sock }),
      // A jump host may prompt on the terminal.
      readyTimeout: sock ? 120_000 : 20_000,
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
    const at = { user: target.user, host: target.knownName }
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

const unreachable = ({ host, port, proxyJump }: Target, reason: Message | string, cause?: Error): HostError =>
  new HostError('unreachable', message('ssh.cannotConnect', { host, port, reason }), {
    cause,
    ...(proxyJump && { hint: message('ssh.jumpHint', { host: proxyJump }) }),
  })
