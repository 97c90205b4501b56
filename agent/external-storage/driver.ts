import { ProblemError } from '../../contract/api/problem.ts'
import { networkProblem } from './network.ts'
import type { Connection, Remote } from './remote.ts'

/** The client of one type of storage. Its methods throw the errors of its library, which `explain` translates. */
export interface Driver extends Remote {
  explain(error: unknown, key: string): ProblemError
}

/** An error response: the HTTP status, and the error code of S3 or Azure or the exception name of HDFS. */
export interface Refusal {
  readonly status: number | undefined
  readonly code: string | undefined
}

const badCredentials =
  /^(InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken|InvalidToken|AuthenticationFailed|SecurityException)$/

export const missingFile = ({ id }: Connection, key: string) =>
  new ProblemError('not_found', `File ${key} not found on storage ${id}.`, { hint: 'Check the path.' })

/** Explains an error response, or a network error if there was none. The server's text could repeat a credential. */
export function explainRefusal(
  connection: Connection,
  key: string,
  error: unknown,
  { status = 0, code = '' }: Refusal,
): ProblemError {
  const { id, url, credentials } = connection
  if (status < 300) return networkProblem(error, url, id)
  const answer = /^[A-Z][A-Za-z]{1,50}$/.test(code) ? `HTTP ${status}, ${code}` : `HTTP ${status}`
  const failed = (detail: string, hint: string) =>
    new ProblemError('source_failed', `Storage ${id} ${detail} (${answer}).`, { hint })
  const login = `\`submarine storage login ${id}\``
  if (code === 'NoSuchBucket' || code === 'ContainerNotFound') {
    const noun = code === 'NoSuchBucket' ? 'Bucket' : 'Container'
    return new ProblemError('not_found', `${noun} ${key.split('/')[0]} not found on storage ${id}.`, {
      hint: 'Check its name, or create it on the server.',
    })
  }
  if (status === 404 && key) return missingFile(connection, key)
  if (code === 'RequestTimeTooSkewed')
    return failed("refused the node's time", 'Synchronize the clocks of the nodes and the server.')
  if (/^(PermanentRedirect|AuthorizationHeaderMalformed)$/.test(code))
    return failed('expects another region', `Run \`submarine storage set ${id} --region REGION\`.`)
  if (status === 401 || status === 403) {
    if (Object.keys(credentials).length === 0) return failed('requires credentials', `Run ${login}.`)
    if (status === 401 || badCredentials.test(code))
      return failed('rejected the credentials', `Run ${login}.`)
    if (!/Exception$/.test(code) || code === 'AccessControlException')
      return failed(
        key ? `denied access to ${key}` : 'denied access',
        `Ask the server's admin for access, or use other credentials with ${login}.`,
      )
  }
  return failed(
    key ? `refused the request for ${key}` : 'refused the request',
    status >= 500
      ? "Try again, or check the server's log."
      : `Check the path, and the type and URL in \`submarine storage get ${id}\`.`,
  )
}

/** Splits an S3 or Azure key into the bucket and the path within it. */
export function splitBucket(key: string): [bucket: string, path: string] {
  const [bucket = '', ...path] = key.split('/')
  return [bucket, path.join('/')]
}
