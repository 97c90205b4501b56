import type { Command } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { memberOrigins, originOf } from '../../../client/address.ts'
import {
  type Context,
  findContext,
  loadConfig,
  defaultContextName,
  saveConfig,
  withContext,
} from '../../connection/config.ts'
import { trustedCa, type TrustOptions, withTrustOptions } from '../../connection/confirm-ca.ts'
import { connect, type Target } from '../../connection/open.ts'
import { type CaCertificate, readCa } from '../../../client/trust.ts'
import { Exit, exitCodeOf, UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { plain } from '../../output/table.ts'
import { askText, readPassword } from '../../prompt.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, type Tool, withOutput } from '../../tool.ts'
import { logInWithBrowser } from './device-login.ts'
import { newPassword } from './account.ts'
import { nameOption } from '../schema-options.ts'

interface LoginOptions extends CommonOptions, TrustOptions {
  user?: string
  passwordStdin?: boolean
  provider?: string
  name?: string
  ssh?: string
}

export function loginVerb(program: Command, tool: Tool): void {
  withTrustOptions(withOutput(program.command('login')))
    .argument('[address]', 'HOST[:PORT] of any node, or a public URL (default: the current context)')
    .description('Log in to a cluster')
    .option('--user <name>', "User name (default: the saved login's user, or a prompt; admin in scripts)")
    .option('--provider <name>', 'Log in through this OpenID Connect provider, with a browser on any device')
    .option('--password-stdin', 'Read the password from the first line of stdin')
    .option('--ssh <host>', 'Reach the cluster through this SSH host, now and in later commands')
    .option('--name <context>', 'Name of the saved context (default: the cluster name)', nameOption)
    .addHelpText('after', '\nExample:\n  submarine login gpu-1:7460 --user ana')
    .action((address: string | undefined, options: LoginOptions) => login(tool, address, options))
}

export function logoutVerb(program: Command, tool: Tool): void {
  program
    .command('logout')
    .description('Log out and delete the saved login token')
    .option('--context <name>', 'Context to log out of (default: the current context)')
    .action((options: { context?: string }) => logout(tool, options.context))
}

interface LoginTarget {
  readonly addresses: string[]
  readonly authority: CaCertificate
  /** The user to log in as. */
  readonly user: string
  /** The saved context that is renewed when no address is given. */
  readonly before?: Context
}

async function resolveLoginTarget(
  terminal: Terminal,
  address: string | undefined,
  options: LoginOptions,
): Promise<LoginTarget> {
  const before = address === undefined ? await previousContext(terminal, options.name) : undefined
  const user =
    options.user ??
    before?.user ??
    (before || (terminal.interactive && !options.passwordStdin) ? await askUser(terminal, options) : 'admin')
  const [first = ''] = before?.addresses ?? [originOf(address ?? '')]
  // Do not reuse the saved CA for plain HTTP, because the local agent may now belong to another cluster.
  if (before?.ca && first.startsWith('https:') && !options.ca && !options.trustFingerprint)
    return {
      addresses: before.addresses,
      authority: { ...readCa(before.ca, before.name), public_origin: before.public_origin },
      user,
      before,
    }
  const authority = await trustedCa(terminal, first, { ssh: before?.ssh, ...options })
  return { addresses: [first], authority, user, ...(before ? { before } : {}) }
}

/** Asks for the user name. A provider asks in the browser instead. */
async function askUser(terminal: Terminal, options: LoginOptions): Promise<string> {
  if (options.provider !== undefined) return ''
  if (terminal.interactive) return askText(terminal, 'User name: ')
  throw new UsageError('Cannot prompt for a user name without a terminal.', 'Use --user.')
}

async function previousContext(terminal: Terminal, name: string | undefined): Promise<Context> {
  const config = await loadConfig(terminal)
  const chosen = name ?? config.current
  if (chosen !== undefined) return findContext(config, chosen)
  throw new UsageError(
    'No address specified, and there is no saved login.',
    'Specify the address of any node, such as `submarine login gpu-1:7460`.',
  )
}

async function login(tool: Tool, address: string | undefined, options: LoginOptions): Promise<void> {
  const { terminal } = tool
  const { addresses, authority, user, before } = await resolveLoginTarget(terminal, address, options)
  const target: Target = {
    addresses,
    ca: authority.pem,
    ssh: options.ssh ?? before?.ssh,
    public_origin: authority.public_origin,
  }
  const password =
    options.provider === undefined
      ? await readPassword(terminal, `Password for ${user}: `, options.passwordStdin)
      : ''
  const { transport, client } = connect(terminal, target)
  try {
    const version = await client.call('version.get', {})
    // A saved CA has verified the connection. If it was rotated since, the next command saves the new one.
    if (version.ca_sha256 !== authority.sha256 && authority.pem !== before?.ca)
      throw new ProblemError(
        'internal',
        'The agent reports a CA certificate that differs from the trusted one.',
        {
          hint: "Ask your admin for the cluster's CA certificate or fingerprint. For the CA of a reverse proxy, set NODE_EXTRA_CA_CERTS instead of --ca.",
        },
      )
    const loginReply = await (options.provider === undefined
      ? client.call('login.create', { body: { user, password } })
      : logInWithBrowser(terminal, client, options.provider))
    const authenticated = connect(terminal, { ...target, token: loginReply.token })
    const origins = await originsFor(authenticated.client, {
      terminal,
      password,
      once: loginReply.must_change === true,
    }).finally(() => authenticated.transport.close())
    const config = await loadConfig(terminal)
    const again = before && (before.user ?? loginReply.user) === loginReply.user ? before.name : undefined
    const context: Context = {
      name: options.name ?? again ?? defaultContextName(config, version.cluster.name, loginReply.user),
      cluster: version.cluster,
      addresses: [...new Set([...addresses, ...origins])],
      ca: authority.pem,
      ssh: target.ssh,
      public_origin: authority.public_origin,
      user: loginReply.user,
      token: loginReply.token,
      expires_at: loginReply.expires_at,
    }
    await saveConfig(terminal, withContext(config, context))
    const { token: _token, ...shown } = context
    print(terminal, options.output, shown, () => '')
    terminal.err(`Logged in to ${plain(context.cluster.name)} as ${plain(loginReply.user)}.\n`)
    if (terminal.env.SUBMARINE_LOGIN_FILE)
      terminal.err(
        `warning: This login is saved in your home volume. Commands still use the session's login, unless you pass --context ${plain(context.name)}.\n`,
      )
    if (context.name !== (options.name ?? again ?? context.cluster.name))
      terminal.err(
        `Saved as context ${plain(context.name)}, because another user is logged in too. Switch with \`submarine context use\`.\n`,
      )
  } finally {
    transport.close()
  }
}

/** Returns the other agents' origins. They cannot be listed until a one-time password has been changed. */
async function originsFor(
  client: Client,
  { terminal, password, once }: { terminal: Terminal; password: string; once: boolean },
): Promise<string[]> {
  if (once && !(await chosePassword(terminal, client, password))) return []
  return memberOrigins(client)
}

/** Prompts for a new password, because a one-time password allows nothing else. Returns false without a terminal. */
async function chosePassword(terminal: Terminal, client: Client, old: string): Promise<boolean> {
  if (!terminal.interactive) {
    terminal.err('You logged in with a one-time password. Change it with `submarine account passwd`.\n')
    return false
  }
  terminal.err('You logged in with a one-time password. Choose a new password.\n')
  await client.call('me.set_password', { body: { old, new: await newPassword(terminal) } })
  return true
}

async function logout(tool: Tool, name: string | undefined): Promise<void> {
  const { terminal } = tool
  const config = await loadConfig(terminal)
  const chosen = name ?? config.current
  if (!chosen) throw new ProblemError('unauthenticated', 'You are not logged in to a cluster.', { hint: '' })
  const context = findContext(config, chosen)
  const { client, transport } = connect(terminal, context)
  delete context.token
  delete context.expires_at
  try {
    await client.call('login.delete', {})
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    if (error.code !== 'unauthenticated')
      throw new Exit(
        exitCodeOf(error),
        `error: The login token was removed from this computer, but could not be revoked. ${error.message}\nhint: The token stays valid until it expires. To end it sooner, log in and use \`submarine account token\`.`,
      )
  } finally {
    transport.close()
    await saveConfig(terminal, config)
  }
  terminal.err(`Logged out of ${plain(context.cluster.name)}.\n`)
}
