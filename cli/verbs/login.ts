import type { Command } from 'commander'
import type { Client } from '../../contract/api/client.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { isLoopback, originOf } from '../connection/address.ts'
import {
  type Context,
  findContext,
  loadConfig,
  defaultContextName,
  saveConfig,
  withContext,
} from '../connection/config.ts'
import { connect, memberOrigins, type Target } from '../connection/open.ts'
import {
  type CaCertificate,
  fetchUnverifiedCa,
  formatFingerprint,
  readCa,
  readFingerprint,
} from '../connection/trust.ts'
import { UsageError } from '../failure.ts'
import { readInputFile } from '../input-file.ts'
import { print } from '../output/print.ts'
import { plain, table } from '../output/table.ts'
import { askPassword, confirm, readLine } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { type CommonOptions, type Tool, withOutput } from '../tool.ts'
import { logInWithBrowser } from './device-login.ts'
import { newPassword } from './account.ts'
import { nameOption } from './options.ts'

interface LoginOptions extends CommonOptions {
  user?: string
  passwordStdin?: boolean
  provider?: string
  ca?: string
  trustFingerprint?: string
  name?: string
}

export function loginVerbs(program: Command, tool: Tool): void {
  withOutput(
    program.command('login').argument('[address]', 'HOST[:PORT] of any node (default: the current context)'),
  )
    .description('Log in to a cluster')
    .option('--user <name>', "User name (default: admin, or the context's user if no address is given)")
    .option('--provider <name>', 'Log in through this OpenID Connect provider, with a browser on any device')
    .option('--password-stdin', 'Read the password from the first line of stdin')
    .option('--ca <file>', 'Trust the CA certificate in this file')
    .option('--trust-fingerprint <sha256>', 'Trust the CA certificate with this SHA-256 fingerprint')
    .option('--name <context>', 'Name of the saved context (default: the cluster name)', nameOption)
    .addHelpText('after', '\nExample:\n  submarine login gpu-1:7460 --user ana')
    .action((address: string | undefined, options: LoginOptions) => login(tool, address, options))
  program
    .command('logout')
    .description('Log out and delete the saved login token')
    .option('--context <name>', 'Context to log out of (default: the current context)')
    .action((options: { context?: string }) => logout(tool, options.context))
  contextVerbs(program, tool)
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
  if (options.ca && options.trustFingerprint)
    throw new UsageError('--ca and --trust-fingerprint cannot be used together.')
  const before = address === undefined ? await previousContext(terminal, options.name) : undefined
  const user = options.user ?? before?.user ?? 'admin'
  const [first = ''] = before?.addresses ?? [originOf(address ?? '')]
  // Over plain HTTP this machine's own agent is asked anew: it may be of another cluster by now.
  if (before?.ca && first.startsWith('https:') && !options.ca && !options.trustFingerprint)
    return { addresses: before.addresses, authority: readCa(before.ca, before.name), user, before }
  const authority = await trustedCa(terminal, first, options)
  return { addresses: [first], authority, user, ...(before ? { before } : {}) }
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
  const target: Target = { addresses, ca: authority.pem }
  const password = options.provider === undefined ? await passwordOf(terminal, user, options) : ''
  const { transport, client } = connect(terminal, target)
  try {
    const version = await client.call('version.get', {})
    // A saved CA has verified the connection. If it was rotated since, the next command saves the new one.
    if (version.ca_sha256 !== authority.sha256 && authority.pem !== before?.ca)
      throw new ProblemError(
        'internal',
        'The agent reports a CA certificate that differs from the trusted one.',
        {
          hint: 'Ask your admin for the correct fingerprint.',
        },
      )
    const signedIn = await (options.provider === undefined
      ? client.call('login.create', { body: { user, password } })
      : logInWithBrowser(terminal, client, options.provider))
    const authenticated = connect(terminal, { ...target, token: signedIn.token })
    const origins = await originsFor(authenticated.client, {
      terminal,
      password,
      once: signedIn.must_change === true,
    }).finally(() => authenticated.transport.close())
    const config = await loadConfig(terminal)
    const again = before?.user === signedIn.user ? before.name : undefined
    const context: Context = {
      name: options.name ?? again ?? defaultContextName(config, version.cluster.name, signedIn.user),
      cluster: version.cluster,
      addresses: [...new Set([...addresses, ...origins])],
      ca: authority.pem,
      user: signedIn.user,
      token: signedIn.token,
      expires_at: signedIn.expires_at,
    }
    await saveConfig(terminal, withContext(config, context))
    const { token: _token, ...shown } = context
    print(terminal, options.output, shown, () => '')
    terminal.err(`Logged in to ${plain(context.cluster.name)} as ${plain(context.user)}.\n`)
    if (context.name !== (options.name ?? again ?? context.cluster.name))
      terminal.err(
        `Saved as context ${plain(context.name)}, because another user is logged in too. Switch with \`submarine context use\`.\n`,
      )
  } finally {
    await transport.close()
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
    terminal.err('You logged in with a one-time password. Change it with `submarine passwd`.\n')
    return false
  }
  terminal.err('You logged in with a one-time password. Choose a new password.\n')
  await client.call('me.set_password', { body: { old, new: await newPassword(terminal) } })
  return true
}

/** A CA is trusted through a file, a fingerprint or the user's confirmation, never through the network alone. */
async function trustedCa(terminal: Terminal, origin: string, options: LoginOptions): Promise<CaCertificate> {
  if (options.ca) return readCa(String(await readInputFile(terminal, options.ca)), options.ca)
  const wanted = options.trustFingerprint && readFingerprint(options.trustFingerprint)
  const shown = await fetchUnverifiedCa(origin).catch((error: unknown) => {
    if (error instanceof UsageError) throw error
    throw new ProblemError('no_leader', `Cannot connect to an agent at ${origin}.`, {
      hint: otherScheme(origin, error) ?? 'Check the address, and that the agent is running.',
      cause: error,
    })
  })
  if (wanted !== undefined) {
    if (wanted === shown.sha256) return shown
    throw new ProblemError(
      'bad_credentials',
      `Fingerprint mismatch: the agent's CA certificate has the fingerprint ${formatFingerprint(shown.sha256)}.`,
      { hint: 'The connection may be intercepted. Ask your admin for the correct fingerprint.' },
    )
  }
  // A loopback connection cannot be intercepted from the network.
  if (origin.startsWith('http:') && isLoopback(new URL(origin).hostname)) return shown
  terminal.err(`SHA-256 fingerprint of the cluster's CA certificate:\n  ${formatFingerprint(shown.sha256)}\n`)
  if (!terminal.interactive)
    throw new UsageError(
      'Cannot confirm the fingerprint without a terminal.',
      'Use --trust-fingerprint or --ca. The agent prints the fingerprint at startup.',
    )
  if (await confirm(terminal, 'Check this fingerprint with your admin. Trust this cluster?')) return shown
  throw new UsageError('The cluster was not trusted. No credentials were sent.')
}

/** Returns a hint if the error suggests HTTP on an HTTPS port, or the reverse. */
function otherScheme(origin: string, error: unknown): string | undefined {
  const { host, protocol } = new URL(origin)
  const { code, message = '' } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
  if (
    protocol === 'https:' &&
    (code === 'ERR_SSL_WRONG_VERSION_NUMBER' ||
      code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG' ||
      /wrong version number/i.test(message))
  )
    return `That port serves plain HTTP. Try http://${host}.`
  if (
    protocol === 'http:' &&
    (code === 'ECONNRESET' || code === 'UND_ERR_SOCKET' || code?.startsWith('HPE_'))
  )
    return `That port may serve only HTTPS. Try https://${host}.`
  return undefined
}

async function passwordOf(terminal: Terminal, user: string, options: LoginOptions): Promise<string> {
  if (options.passwordStdin) return readLine(terminal)
  if (terminal.interactive) return askPassword(terminal, `Password for ${user}: `)
  throw new UsageError('Cannot prompt for a password without a terminal.', 'Use --password-stdin.')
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
      terminal.err(
        `warning: The login token could not be revoked and stays valid until it expires. ${error.message}\n`,
      )
  } finally {
    await transport.close()
    await saveConfig(terminal, config)
  }
  terminal.err(`Logged out of ${plain(context.cluster.name)}.\n`)
}

function contextVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const context = program.command('context').description('Manage contexts (saved cluster logins)')
  withOutput(context.command('list'))
    .description('List contexts')
    .action(async (options: CommonOptions) => {
      const { current, contexts } = await loadConfig(terminal)
      const items = contexts.map(({ token, ca: _ca, ...rest }) => ({
        ...rest,
        current: rest.name === current,
        signed_in: token !== undefined,
      }))
      print(terminal, options.output, { items }, () =>
        table<(typeof items)[number]>(
          [
            { title: 'CURRENT', cell: (c) => (c.current ? '*' : '') },
            { title: 'NAME', cell: (c) => plain(c.name) },
            { title: 'USER', cell: (c) => plain(c.user) },
            { title: 'LOGGED IN', cell: (c) => (c.signed_in ? 'yes' : 'no') },
            { title: 'ADDRESSES', cell: (c) => plain(c.addresses.join(' ')) },
          ],
          items,
        ),
      )
    })
  context
    .command('use')
    .argument('<name>', 'Context name')
    .description('Switch the current context')
    .action(async (name: string) => {
      const config = await loadConfig(terminal)
      config.current = findContext(config, name).name
      await saveConfig(terminal, config)
      terminal.err(`Switched to context ${name}.\n`)
    })
}
