import type { Command } from 'commander'
import type { Client } from '../../contract/api/client.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { isLoopback, originOf } from '../connection/address.ts'
import {
  type Context,
  findContext,
  loadConfig,
  nameFor,
  saveConfig,
  withContext,
} from '../connection/config.ts'
import { connect, memberOrigins, type Target } from '../connection/open.ts'
import {
  type Authority,
  fetchUnverifiedAuthority,
  formatFingerprint,
  readAuthority,
  readFingerprint,
} from '../connection/trust.ts'
import { UsageError } from '../failure.ts'
import { readGiven } from '../given-file.ts'
import { print } from '../output/print.ts'
import { plain, table } from '../output/table.ts'
import { askPassword, confirm, readLine } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { type CommonOptions, type Tool, withOutput } from '../tool.ts'
import { signInByBrowser } from './device.ts'
import { newPassword } from './me.ts'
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
  withOutput(program.command('login [address]'))
    .description('sign in to a cluster through any of its agents; without an address, to the one of before')
    .option('--user <name>', 'user name (default: who you were there, or admin)')
    .option('--provider <name>', 'sign in by this OpenID Connect provider, in a browser on any machine')
    .option('--password-stdin', 'read the password from the first line of stdin')
    .option('--ca <file>', "trust the cluster's CA certificate in this file")
    .option('--trust-fingerprint <sha256>', 'trust the CA certificate with this fingerprint')
    .option('--name <context>', "name to keep it under (default: the cluster's)", nameOption)
    .action((address: string | undefined, options: LoginOptions) => login(tool, address, options))
  program
    .command('logout')
    .description('sign out and forget the token')
    .option('--context <name>', 'of this cluster instead of the current one')
    .action((options: { context?: string }) => logout(tool, options.context))
  contextVerbs(program, tool)
}

interface Where {
  readonly addresses: string[]
  readonly authority: Authority
  /** Who signs in. */
  readonly user: string
  /** The sign-in that is done again, when no address was given. */
  readonly before?: Context
}

async function whereTo(
  terminal: Terminal,
  address: string | undefined,
  options: LoginOptions,
): Promise<Where> {
  if (options.ca && options.trustFingerprint)
    throw new UsageError('give --ca or --trust-fingerprint, not both')
  const before = address === undefined ? await earlierSignIn(terminal, options.name) : undefined
  const user = options.user ?? before?.user ?? 'admin'
  const [first = ''] = before?.addresses ?? [originOf(address ?? '')]
  // Over plain HTTP this machine's own agent is asked anew: it may be of another cluster by now.
  if (before?.ca && first.startsWith('https:') && !options.ca && !options.trustFingerprint)
    return { addresses: before.addresses, authority: readAuthority(before.ca, before.name), user, before }
  const authority = await trustedAuthority(terminal, first, options)
  return { addresses: [first], authority, user, ...(before ? { before } : {}) }
}

async function earlierSignIn(terminal: Terminal, name: string | undefined): Promise<Context> {
  const config = await loadConfig(terminal)
  const chosen = name ?? config.current
  if (chosen !== undefined) return findContext(config, chosen)
  throw new UsageError(
    'there was no sign-in before: where is the cluster?',
    'Give the address of any of its agents: submarine login gpu-1:7460',
  )
}

async function login(tool: Tool, address: string | undefined, options: LoginOptions): Promise<void> {
  const { terminal } = tool
  const { addresses, authority, user, before } = await whereTo(terminal, address, options)
  const target: Target = { addresses, ca: authority.pem }
  const password = options.provider === undefined ? await passwordOf(terminal, user, options) : ''
  const { transport, client } = connect(terminal, target)
  try {
    const version = await client.call('version.get', {})
    // One kept from before vouched for the connection; if it was replaced since, the next verb follows.
    if (version.ca_sha256 !== authority.sha256 && authority.pem !== before?.ca)
      throw new ProblemError('internal', 'the agent names another CA certificate than the trusted one', {
        hint: 'Ask an admin of the cluster for the right fingerprint.',
      })
    const signedIn = await (options.provider === undefined
      ? client.call('login.create', { body: { user, password } })
      : signInByBrowser(terminal, client, options.provider))
    const session = connect(terminal, { ...target, token: signedIn.token })
    const origins = await originsFor(session.client, {
      terminal,
      password,
      once: signedIn.must_change === true,
    }).finally(() => session.transport.close())
    const config = await loadConfig(terminal)
    const again = before?.user === signedIn.user ? before.name : undefined
    const context: Context = {
      name: options.name ?? again ?? nameFor(config, version.cluster.name, signedIn.user),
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
    terminal.err(`Signed in to ${plain(context.cluster.name)} as ${plain(context.user)}.\n`)
    if (context.name !== (options.name ?? again ?? context.cluster.name))
      terminal.err(
        `Kept as ${plain(context.name)}, beside another user's; \`submarine context use\` changes between them.\n`,
      )
  } finally {
    await transport.close()
  }
}

/** Where the other agents are, which one learns only once the password is one's own. */
async function originsFor(
  client: Client,
  { terminal, password, once }: { terminal: Terminal; password: string; once: boolean },
): Promise<string[]> {
  if (once && !(await chosePassword(terminal, client, password))) return []
  return memberOrigins(client)
}

/** With a one-time password nothing else can be done before another one is chosen. */
async function chosePassword(terminal: Terminal, client: Client, old: string): Promise<boolean> {
  if (!terminal.interactive) {
    terminal.err('The password is a one-time one: choose another with `submarine passwd`.\n')
    return false
  }
  terminal.err('The password is a one-time one.\n')
  await client.call('me.set_password', { body: { old, new: await newPassword(terminal) } })
  return true
}

/** Trust comes from a file, a fingerprint, or a person who compares; never from the network alone. */
async function trustedAuthority(
  terminal: Terminal,
  origin: string,
  options: LoginOptions,
): Promise<Authority> {
  if (options.ca) return readAuthority(String(await readGiven(terminal, options.ca)), options.ca)
  const wanted = options.trustFingerprint && readFingerprint(options.trustFingerprint)
  const shown = await fetchUnverifiedAuthority(origin).catch((error: unknown) => {
    if (error instanceof UsageError) throw error
    throw new ProblemError('no_leader', `no agent answers at ${origin}`, {
      hint: otherScheme(origin, error) ?? 'Check the address, and that the agent runs.',
      cause: error,
    })
  })
  if (wanted !== undefined) {
    if (wanted === shown.sha256) return shown
    throw new ProblemError(
      'bad_credentials',
      `the agent's CA has another fingerprint: ${formatFingerprint(shown.sha256)}`,
      { hint: 'Somebody may stand between you and the cluster. Ask an admin for the right fingerprint.' },
    )
  }
  // What this machine says about itself needs no witness.
  if (origin.startsWith('http:') && isLoopback(new URL(origin).hostname)) return shown
  terminal.err(
    `The cluster's CA certificate has the SHA-256 fingerprint\n  ${formatFingerprint(shown.sha256)}\n`,
  )
  if (!terminal.interactive)
    throw new UsageError(
      'nobody can be asked whether to trust it',
      'Give --trust-fingerprint or --ca; an agent prints the fingerprint when it starts.',
    )
  if (await confirm(terminal, 'Does an admin of the cluster, or the agent at its start, show the same?'))
    return shown
  throw new UsageError('not trusted; nothing was sent')
}

/** Whoever speaks plain HTTP to a TLS port, or TLS to a plain one, is told so. */
function otherScheme(origin: string, error: unknown): string | undefined {
  const { host, protocol } = new URL(origin)
  const { code, message = '' } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
  if (
    protocol === 'https:' &&
    (code === 'ERR_SSL_WRONG_VERSION_NUMBER' ||
      code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG' ||
      /wrong version number/i.test(message))
  )
    return `That port speaks plain HTTP: try http://${host}.`
  if (
    protocol === 'http:' &&
    (code === 'ECONNRESET' || code === 'UND_ERR_SOCKET' || code?.startsWith('HPE_'))
  )
    return `That port may speak HTTPS only: try https://${host}.`
  return undefined
}

async function passwordOf(terminal: Terminal, user: string, options: LoginOptions): Promise<string> {
  if (options.passwordStdin) return readLine(terminal)
  if (terminal.interactive) return askPassword(terminal, `Password of ${user}: `)
  throw new UsageError('nobody can be asked for the password', 'Give it on stdin with --password-stdin.')
}

async function logout(tool: Tool, name: string | undefined): Promise<void> {
  const { terminal } = tool
  const config = await loadConfig(terminal)
  const chosen = name ?? config.current
  if (!chosen) throw new ProblemError('unauthenticated', 'not signed in to any cluster', { hint: '' })
  const context = findContext(config, chosen)
  const { client, transport } = connect(terminal, context)
  delete context.token
  delete context.expires_at
  try {
    await client.call('login.delete', {})
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    if (error.code !== 'unauthenticated')
      terminal.err(`warning: the cluster was not told (${error.message}); the token ends by itself.\n`)
  } finally {
    await transport.close()
    await saveConfig(terminal, config)
  }
  terminal.err(`Signed out of ${plain(context.cluster.name)}.\n`)
}

function contextVerbs(program: Command, tool: Tool): void {
  const { terminal } = tool
  const context = program.command('context').description('clusters signed in to')
  withOutput(context.command('list'))
    .description('all of them')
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
            { title: 'SIGNED IN', cell: (c) => (c.signed_in ? 'yes' : 'no') },
            { title: 'ADDRESSES', cell: (c) => plain(c.addresses.join(' ')) },
          ],
          items,
        ),
      )
    })
  context
    .command('use <name>')
    .description('make one the current one')
    .action(async (name: string) => {
      const config = await loadConfig(terminal)
      config.current = findContext(config, name).name
      await saveConfig(terminal, config)
      terminal.err(`Now using ${name}.\n`)
    })
}
