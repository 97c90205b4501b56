import * as client from 'openid-client'
import { Agent, fetch as undiciFetch } from 'undici'
import { type OidcSettings, ProblemError } from '../../../contract/index.ts'
import { guarded } from '../../net/link-local-guard.ts'
import { userFromTokens } from './claims.ts'
import { KeyUnknown, translated } from './oidc-errors.ts'
import type { ExternalUser } from './external-user.ts'
import { trusted } from './trust.ts'

/** OIDC settings with the client secret. `version` changes whenever they do. */
export interface OidcAccess {
  readonly name: string
  readonly version: number
  readonly settings: OidcSettings
  readonly secret: string | null
}

/** Values that bind the provider's response to the browser that started the login. */
export interface Checks {
  readonly state: string
  readonly nonce: string
  readonly verifier: string
}

const timeoutSeconds = 10
const keepMs = 3_600_000
const deviceGrant = 'urn:ietf:params:oauth:grant-type:device_code'

interface Known {
  readonly version: number
  readonly until: number
  readonly configuration: Promise<client.Configuration>
}

/** Clients for OpenID Connect providers. Provider metadata and keys are cached. */
export class OidcClients {
  readonly #known = new Map<string, Known>()
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  /** Starts a login and returns the URL to redirect the browser to. */
  async begin(access: OidcAccess, redirectUri: string): Promise<{ url: URL; checks: Checks }> {
    const configuration = await this.configuration(access)
    const checks = {
      state: client.randomState(),
      nonce: client.randomNonce(),
      verifier: client.randomPKCECodeVerifier(),
    }
    const url = client.buildAuthorizationUrl(configuration, {
      redirect_uri: redirectUri,
      scope: access.settings.scopes.join(' '),
      state: checks.state,
      nonce: checks.nonce,
      code_challenge: await client.calculatePKCECodeChallenge(checks.verifier),
      code_challenge_method: 'S256',
    })
    return { url, checks }
  }

  /**
   * Completes a login and returns the user. `returned` is the callback URL. Throws KeyUnknown once after a key
   * rotation.
   */
  async finish(access: OidcAccess, returned: URL, checks: Checks): Promise<ExternalUser> {
    const configuration = await this.configuration(access)
    return this.#guarded(access, async () => {
      const tokens = await client.authorizationCodeGrant(configuration, returned, {
        expectedState: checks.state,
        expectedNonce: checks.nonce,
        pkceCodeVerifier: checks.verifier,
        idTokenExpected: true,
      })
      return userFromTokens(access.settings, configuration, tokens)
    })
  }

  async beginDevice(access: OidcAccess): Promise<client.DeviceAuthorizationResponse> {
    const configuration = await this.configuration(access)
    if (!configuration.serverMetadata().device_authorization_endpoint)
      throw new ProblemError(
        'unsupported',
        `Identity provider ${access.name} does not support device login.`,
        {
          hint: 'Log in to the console, create an API token, and set it as SUBMARINE_TOKEN.',
        },
      )
    return this.#guarded(access, () =>
      client.initiateDeviceAuthorization(configuration, { scope: access.settings.scopes.join(' ') }),
    )
  }

  /** Polls a device login. Returns `pending` until the user confirms it, or `slower` to ask for a longer interval. */
  async pollDevice(access: OidcAccess, code: string): Promise<ExternalUser | 'pending' | 'slower'> {
    const configuration = await this.configuration(access)
    return this.#guarded(access, async () => {
      try {
        const tokens = await client.genericGrantRequest(configuration, deviceGrant, { device_code: code })
        return await userFromTokens(access.settings, configuration, tokens)
      } catch (error) {
        const why = error instanceof client.ResponseBodyError ? error.error : ''
        if (why === 'authorization_pending') return 'pending'
        if (why === 'slow_down') return 'slower'
        throw error
      }
    })
  }

  /** Returns the provider's logout URL, or undefined if it has none. */
  async end(access: OidcAccess, returnTo: string): Promise<URL | undefined> {
    const configuration = await this.configuration(access)
    if (!configuration.serverMetadata().end_session_endpoint) return undefined
    return client.buildEndSessionUrl(configuration, { post_logout_redirect_uri: returnTo })
  }

  /** Returns the provider's discovered configuration. */
  configuration(access: OidcAccess): Promise<client.Configuration> {
    const known = this.#known.get(access.name)
    if (known && known.version === access.version && known.until > this.#now()) return known.configuration
    const configuration = discover(access)
    this.#known.set(access.name, { version: access.version, until: this.#now() + keepMs, configuration })
    configuration.catch(() => this.forget(access.name))
    return configuration
  }

  forget(name: string): void {
    this.#known.delete(name)
  }

  /** Runs `work` and translates its errors. An unknown key clears the cache, so the next call fetches new keys. */
  async #guarded<T>(access: OidcAccess, work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (error) {
      const problem = translated(error)
      if (problem instanceof KeyUnknown) this.forget(access.name)
      throw problem
    }
  }
}

async function discover({ settings, secret }: OidcAccess): Promise<client.Configuration> {
  const dispatcher = new Agent({
    connect: guarded({ timeout: 5000, ca: trusted(settings.ca) }),
    maxResponseSize: 1024 * 1024,
  })
  const issuer = new URL(settings.issuer)
  try {
    return await client.discovery(
      issuer,
      settings.client_id,
      undefined,
      secret === null ? client.None() : authentication(secret),
      {
        timeout: timeoutSeconds,
        [client.customFetch]: (url, options) => undiciFetch(url, { ...(options as object), dispatcher }),
        execute: [
          // The settings allow plain HTTP only for a provider on this host.
          ...(issuer.protocol === 'http:' ? [client.allowInsecureRequests] : []),
          // Verify the token's signature instead of relying only on TLS.
          client.enableNonRepudiationChecks,
        ],
      },
    )
  } catch (error) {
    throw translated(error)
  }
}

/** Uses the client authentication method that the provider supports, preferring Basic. */
function authentication(secret: string): client.ClientAuth {
  const basic = client.ClientSecretBasic(secret)
  const post = client.ClientSecretPost(secret)
  return (server, ...rest) => {
    const methods = server.token_endpoint_auth_methods_supported ?? ['client_secret_basic']
    const usesPost = !methods.includes('client_secret_basic') && methods.includes('client_secret_post')
    return (usesPost ? post : basic)(server, ...rest)
  }
}
