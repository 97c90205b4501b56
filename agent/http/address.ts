import { ProblemError } from '../../contract/index.ts'

const secretParameters = new Set([
  'token',
  'access_token',
  'id_token',
  'api_key',
  'apikey',
  'auth',
  'authorization',
  'bearer',
  'password',
  'secret',
])
const ours = /sdc_[\w-]{4,}/g
/** Only login callbacks may have an identity provider's response in their URL. */
const browserLogin = /^\/api\/v2\/login\//

/**
 * Throws ProblemError `invalid_request` if a URL contains a credential, because URLs leak into histories, proxy logs
 * and referrers.
 */
export function checkAddress(url: string): void {
  if (!carriesSecret(url)) return
  throw new ProblemError('invalid_request', 'The URL contains a token or a password.', {
    hint: 'Send tokens in the `Authorization: Bearer …` header. This one may have leaked, so revoke it with `submarine account token revoke`.',
  })
}

function carriesSecret(url: string): boolean {
  const at = url.indexOf('?')
  if (at < 0 || browserLogin.test(url)) return false
  for (const [name, value] of new URLSearchParams(url.slice(at)))
    if (secretParameters.has(name.toLowerCase()) || value.search(ours) >= 0) return true
  return false
}
