import { isIP } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import {
  BusyError,
  Client,
  type Entry,
  InvalidCredentialsError,
  NoSuchObjectError,
  ResultCodeError,
  UnavailableError,
} from 'ldapts'
import { type LdapSettings, ProblemError } from '../../../contract/index.ts'
import { clip } from './external-user.ts'
import { trusted } from './trust.ts'

const connectMs = 5000
const answerMs = 10_000
/** How long an unresponsive server is tried last, so that it does not delay every login. */
const avoidMs = 30_000
const mostFound = 1000
/** These attributes are binary. */
const bufferAttributes = ['objectGUID']

/** LDAP settings with the password of the bind account. */
export interface LdapAccess {
  readonly settings: LdapSettings
  readonly secret: string | null
}

/** A connection to one LDAP server, bound as the search account. */
export interface Directory {
  search(base: string, filter: string, attributes: readonly string[]): Promise<Entry[]>
  /** Checks a password by binding as the user on a separate connection. */
  isPassword(dn: string, password: string): Promise<boolean>
}

/** The server did not respond properly, so the next one should be tried. */
export class ServerDown extends Error {}

/** For each server address, the monotonic time until which it is tried last. */
const avoided = new Map<string, number>()

/** Runs `work` on the first server that responds. Any response is final, including an error. */
export async function withDirectory<T>(
  access: LdapAccess,
  work: (directory: Directory) => Promise<T>,
): Promise<T> {
  const failures: string[] = []
  for (const url of inOrder(access.settings.urls)) {
    try {
      const result = await onServer(access, url, work)
      avoided.delete(url)
      return result
    } catch (error) {
      if (!(error instanceof ServerDown)) throw error
      avoided.set(url, performance.now() + avoidMs)
      failures.push(`${url}: ${error.message}`)
    }
  }
  // Anonymous callers must not learn the server addresses, so the cause goes only to the agent log.
  throw new ProblemError('provider_unreachable', 'No LDAP server is reachable.', {
    cause: new Error(failures.join('; ')),
  })
}

const inOrder = (urls: readonly string[]): string[] => {
  const now = performance.now()
  const isAvoided = (url: string) => (avoided.get(url) ?? 0) > now
  return [...urls].sort((a, b) => Number(isAvoided(a)) - Number(isAvoided(b)))
}

/** Runs `work` on one server. Throws ServerDown, or ProblemError `provider_failed` for a configuration error. */
export async function onServer<T>(
  access: LdapAccess,
  url: string,
  work: (directory: Directory) => Promise<T>,
): Promise<T> {
  const client = await connect(access, url)
  try {
    await bindOurselves(client, access)
    return await work({
      search: (base, filter, attributes) => search(client, base, filter, attributes),
      isPassword: (dn, password) => isPassword(access, url, dn, password),
    })
  } catch (error) {
    throw translated(error)
  } finally {
    await client.unbind().catch(() => undefined)
  }
}

async function connect({ settings }: LdapAccess, url: string): Promise<Client> {
  const tls: ConnectionOptions = { ca: trusted(settings.ca), minVersion: 'TLSv1.2' }
  const { hostname, protocol } = new URL(url)
  const limits = { timeout: answerMs, connectTimeout: connectMs }
  // With `tlsOptions`, the client connects with TLS regardless of the URL scheme.
  if (protocol === 'ldaps:') return new Client({ url, ...limits, tlsOptions: tls })
  const client = new Client({ url, ...limits })
  if (settings.encryption === 'none') return client
  const host = hostname.replace(/^\[|\]$/g, '')
  try {
    // Without the host name, any certificate from the CA would be accepted.
    const named = { ...tls, host, ...(isIP(host) ? {} : { servername: host }) }
    await inTime(client.startTLS(named), connectMs + answerMs)
    return client
  } catch (error) {
    await client.unbind().catch(() => undefined)
    throw translated(error)
  }
}

/** Rejects with ServerDown after `ms`, for servers that accept a connection and then hang. */
async function inTime<T>(work: Promise<T>, ms: number): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new ServerDown('the server stopped responding')), ms)
  })
  try {
    return await Promise.race([work, late])
  } finally {
    clearTimeout(timer)
  }
}

async function bindOurselves(client: Client, { settings, secret }: LdapAccess): Promise<void> {
  if (settings.bind_dn === undefined) return
  try {
    await client.bind(settings.bind_dn, secret ?? '')
  } catch (error) {
    if (!(error instanceof InvalidCredentialsError)) throw error
    throw new ProblemError(
      'provider_failed',
      `The LDAP server rejected the bind account ${settings.bind_dn}.`,
      {
        hint: 'Ask an admin to update bind_dn and its password with `submarine admin identity-provider set`.',
        cause: error,
      },
    )
  }
}

async function search(
  client: Client,
  base: string,
  filter: string,
  attributes: readonly string[],
): Promise<Entry[]> {
  try {
    const { searchEntries } = await client.search(base, {
      filter,
      attributes: [...attributes],
      scope: 'sub',
      sizeLimit: mostFound,
      timeLimit: answerMs / 1000,
      explicitBufferAttributes: bufferAttributes,
    })
    return searchEntries
  } catch (error) {
    if (!(error instanceof NoSuchObjectError)) throw error
    throw new ProblemError('provider_failed', `Base DN ${base} not found in the LDAP directory.`, {
      hint: 'Ask an admin to correct user_base or group_base in the identity provider settings.',
      cause: error,
    })
  }
}

/** Active Directory's error codes for a bind that failed despite a correct password. */
const notWrong: Readonly<Record<string, string>> = {
  '532': 'the password has expired',
  '533': 'the account is disabled',
  '701': 'the account has expired',
  '773': 'the password must be changed first',
}

async function isPassword(access: LdapAccess, url: string, dn: string, password: string): Promise<boolean> {
  const client = await connect(access, url)
  try {
    await client.bind(dn, password)
    return true
  } catch (error) {
    if (!(error instanceof InvalidCredentialsError)) throw error
    const why = notWrong[/ data ([0-9a-f]{3}),/.exec(error.message)?.[1] ?? '']
    if (why !== undefined)
      throw new ProblemError('bad_credentials', `The LDAP server rejected the login: ${why}.`, {
        hint: 'Fix this in the directory, or contact its administrator.',
        cause: error,
      })
    return false
  } finally {
    await client.unbind().catch(() => undefined)
  }
}

/** Converts LDAP error responses to `provider_failed`, and network errors or a busy server to ServerDown. */
function translated(error: unknown): unknown {
  if (error instanceof ProblemError || error instanceof ServerDown) return error
  if (error instanceof BusyError || error instanceof UnavailableError)
    return new ServerDown(clip(error.message), { cause: error })
  if (error instanceof ResultCodeError)
    return new ProblemError('provider_failed', `The LDAP server returned an error: ${clip(error.message)}`, {
      cause: error,
    })
  const { code, message } = error as NodeJS.ErrnoException
  return new ServerDown(
    clip(code === undefined || message.includes(code) ? message : `${code}: ${message}`),
    { cause: error },
  )
}
