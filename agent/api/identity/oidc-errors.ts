import {
  AuthorizationResponseError,
  ClientError,
  ResponseBodyError,
  WWWAuthenticateChallengeError,
} from 'openid-client'
import { ProblemError } from '../../../contract/index.ts'
import { clip } from './external-user.ts'

/** The token is signed with an unknown key. The provider may have rotated its keys. */
export class KeyUnknown extends ProblemError {}

/** Converts an OIDC client error to a ProblemError for users. The cause is attached for the agent log. */
export function translated(error: unknown): unknown {
  if (error instanceof ProblemError) return error
  if (error instanceof AuthorizationResponseError)
    return new ProblemError(
      'bad_credentials',
      `The identity provider rejected the login: ${clip(error.error)}.`,
      {
        hint: 'Try again, or contact the administrator of the identity provider.',
        cause: error,
      },
    )
  if (error instanceof ResponseBodyError) return refused(error)
  if (error instanceof WWWAuthenticateChallengeError) return invalidClient(error)
  if (!(error instanceof ClientError))
    return new ProblemError('provider_unreachable', 'The identity provider is not responding.', {
      cause: withCause(error),
    })
  if (error.code === 'OAUTH_KEY_SELECTION_FAILED')
    return new KeyUnknown(
      'provider_failed',
      'The identity provider signed its response with an unknown key.',
      {
        cause: error,
      },
    )
  if (/TIMEOUT|ABORT/.test(error.code ?? ''))
    return new ProblemError('provider_unreachable', 'The identity provider is not responding.', {
      cause: withCause(error),
    })
  const why = clip(deepest(error))
  return new ProblemError('provider_failed', `The identity provider sent an invalid response: ${why}.`, {
    cause: error,
  })
}

function refused(error: ResponseBodyError): ProblemError {
  if (error.error === 'expired_token')
    return new ProblemError('bad_credentials', 'The login was not confirmed in time.', { cause: error })
  if (error.error === 'access_denied')
    return new ProblemError('bad_credentials', 'The login was denied in the browser.', { cause: error })
  if (error.error === 'invalid_client' || error.error === 'unauthorized_client') return invalidClient(error)
  return new ProblemError(
    'provider_failed',
    `The identity provider rejected the request: ${clip(error.error)}.`,
    {
      cause: withCause(error),
    },
  )
}

const invalidClient = (error: Error) =>
  new ProblemError('provider_failed', 'The identity provider rejected the client ID or client secret.', {
    cause: withCause(error),
  })

function withCause(error: unknown): Error {
  const detail = error instanceof ResponseBodyError ? error.error_description : undefined
  return new Error(clip(detail ?? deepest(error)))
}

/** Returns the message of the innermost cause, because the libraries wrap errors several times. */
function deepest(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return error.cause instanceof Error ? deepest(error.cause) : error.message || error.name
}
