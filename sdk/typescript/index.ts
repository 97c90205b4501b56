// The entry point of the npm package submarine-client. See docs/guide/typescript-client.md.
import { type Client, createClient } from '../../contract/api/client.ts'

export type { CallInput, CallOutput, Client, ServerEvent } from '../../contract/api/client.ts'
export type { Experiment } from '../../contract/api/objects.ts'
export { type ProblemCode, ProblemError } from '../../contract/api/problem.ts'
export type { RouteId } from '../../contract/api/routes.ts'
export type { DeletionPlan, TrashEntry } from '../../contract/data/deletion.ts'
export type { Run } from '../../contract/tracking/run.ts'
export type { ExperimentInput } from '../../contract/workload/spec.ts'

export interface ConnectOptions {
  /** The address of any agent, such as `https://gpu-1:7460`. The default scheme is HTTPS. */
  readonly url: string
  /** An API token from `submarine account token create`. */
  readonly token: string
}

/**
 * Returns a client for one agent, without sending a request. Throws TypeError if the URL or the token is missing.
 * Calls throw ProblemError if the agent refuses them, and the error of `fetch` if it is unreachable. They are not
 * retried. To trust the cluster's CA, start Node.js with `NODE_EXTRA_CA_CERTS`.
 */
export function connect({ url, token }: ConnectOptions): Client {
  if (!url) throw new TypeError('No URL specified. Use the address of an agent, such as https://gpu-1:7460.')
  if (!token) throw new TypeError('No token specified. Create one with `submarine account token create`.')
  const { origin } = new URL(url.includes('://') ? url : `https://${url}`)
  return createClient((path, init) => {
    const headers = new Headers(init.headers)
    headers.set('authorization', `Bearer ${token}`)
    return fetch(origin + path, { ...init, headers })
  })
}
