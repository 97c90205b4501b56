import {
  type DeviceLogin,
  type OidcSettings,
  ProblemError,
  type LoginReply,
} from '../../../contract/index.ts'
import { z } from 'zod'
import { loginContext } from '../../pki/sealer.ts'
import type { IdentityProviderRow } from '../../state/state.ts'
import { Rate } from '../access/back-off.ts'
import type { ServiceDeps } from '../context.ts'
import type { OidcAccess, OidcClients } from '../identity/oidc.ts'
import { KeyUnknown } from '../identity/oidc-errors.ts'
import type { ProviderSecrets } from '../identity/secrets.ts'
import { admit, type Origin } from './login.ts'

/** The URL to redirect the browser to, and the encrypted state that it must send back. */
export interface Begun {
  readonly location: string
  readonly kept: string
}

/** How long a user has to log in on the provider's site. */
const minutes = 10
/** The limit per address. Hundreds of users can share one address, and each client polls twelve times a minute. */
const mostPerMinute = 1200

const LoginState = z.object({
  state: z.string(),
  nonce: z.string(),
  verifier: z.string(),
  redirect: z.string(),
  until: z.number(),
  /** Whether the login was restarted after the provider rotated its keys. */
  again: z.boolean(),
})
const Handle = z.object({ code: z.string(), interval: z.number(), until: z.number() })

interface Known {
  readonly row: IdentityProviderRow
  readonly settings: OidcSettings
  readonly access: OidcAccess
}

/** Logs users in through an OpenID Connect provider, with a browser redirect or the device flow. */
export function createBrowserLogin(
  { cluster, seal, open, now = Date.now }: ServiceDeps,
  secrets: ProviderSecrets,
  clients: OidcClients,
) {
  const rate = new Rate(now, mostPerMinute)

  async function known(name: string, { address }: Origin): Promise<Known> {
    rate.count(address)
    const row = cluster.state().identityProviders.get(name) ?? (await later(name))
    if (!row || row.settings.kind !== 'oidc' || !row.settings.enabled) throw noneSuch
    const { settings } = row
    const access = { name, version: row.resource_version, settings, secret: await secrets.of(row) }
    return { row, settings, access }
  }
  /** The provider may have just been added through another agent. */
  async function later(name: string): Promise<IdentityProviderRow | undefined> {
    await cluster.barrier()
    return cluster.state().identityProviders.get(name)
  }
  async function send({ access }: Known, redirect: string, again: boolean): Promise<Begun> {
    const { url, checks } = await clients.begin(access, redirect)
    const loginState: z.infer<typeof LoginState> = {
      ...checks,
      redirect,
      until: now() + minutes * 60_000,
      again,
    }
    return {
      location: url.href,
      kept: await seal(JSON.stringify(loginState), loginContext(access.name, 'browser')),
    }
  }

  return {
    /** Starts a browser login. `at` is the console's origin. */
    async begin(provider: string, at: string, origin: Origin): Promise<Begun> {
      return send(await known(provider, origin), `${at}/api/v2/login/${provider}/callback`, false)
    },
    /** Completes a browser login. `kept` is the state from `begin`, and `returned` is the callback's query string. */
    async finish(
      provider: string,
      { kept, returned }: { kept: string; returned: string },
      origin: Origin,
    ): Promise<LoginReply | Begun> {
      const found = await known(provider, origin)
      const checks = await opened(open(kept, loginContext(provider, 'browser')), LoginState)
      if (!checks || checks.until < now()) throw tooLate
      try {
        const externalUser = await clients.finish(found.access, new URL(returned, checks.redirect), checks)
        return await admit(cluster, found.row, externalUser, { origin, now: now() })
      } catch (error) {
        if (!(error instanceof KeyUnknown) || checks.again) throw error
        return send(found, checks.redirect, true)
      }
    },
    /** Returns the provider's logout URL, or null if there is none. */
    async end(provider: string, at: string, origin: Origin): Promise<string | null> {
      const { settings, access } = await known(provider, origin)
      if (!settings.end_session) return null
      return (await clients.end(access, `${at}/`))?.href ?? null
    },
    async beginDevice(provider: string, origin: Origin): Promise<DeviceLogin> {
      const { access } = await known(provider, origin)
      const begun = await clients.beginDevice(access)
      const until = now() + begun.expires_in * 1000
      const interval = Math.min(Math.max(begun.interval ?? 5, 1), 60)
      const handle = { code: begun.device_code, interval, until }
      return {
        verification_uri: begun.verification_uri,
        verification_uri_complete: begun.verification_uri_complete ?? null,
        user_code: begun.user_code,
        interval,
        expires_at: new Date(until).toISOString(),
        handle: await seal(JSON.stringify(handle), loginContext(provider, 'device')),
      }
    },
    async poll(
      provider: string,
      handle: string,
      origin: Origin,
    ): Promise<{ login: LoginReply | null; interval: number }> {
      const { access, row } = await known(provider, origin)
      const deviceLogin = await opened(open(handle, loginContext(provider, 'device')), Handle)
      if (!deviceLogin || deviceLogin.until < now()) throw tooLate
      const found = await clients.pollDevice(access, deviceLogin.code)
      if (found === 'pending') return { login: null, interval: deviceLogin.interval }
      if (found === 'slower') return { login: null, interval: deviceLogin.interval + 5 }
      return {
        login: await admit(cluster, row, found, { origin, now: now() }),
        interval: deviceLogin.interval,
      }
    },
  }
}

/** Parses a decrypted value. Returns undefined if it is not valid for this encryption context. */
async function opened<T extends z.ZodType>(
  work: Promise<string>,
  schema: T,
): Promise<z.output<T> | undefined> {
  const text = await work.catch((error: unknown) => {
    if (error instanceof ProblemError) throw error
  })
  return text === undefined ? undefined : schema.parse(JSON.parse(text))
}

const noneSuch = new ProblemError('not_found', 'Identity provider not found.', {
  hint: 'The login page lists the available identity providers.',
})
const tooLate = new ProblemError(
  'bad_credentials',
  'This login has expired, or was started somewhere else.',
  {
    hint: 'Log in again.',
  },
)
