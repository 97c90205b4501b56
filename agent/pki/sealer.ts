import { text as textOf } from 'node:stream/consumers'
import { z } from 'zod'
import { failedWith, ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { sealEnvelope } from './crypto/envelope.ts'
import type { KeyRing } from './crypto/key-ring.ts'
import { seal as sealText } from './crypto/seal.ts'
import { mayOpenForPeer, openForTask, type TaskSecret } from '../state/users/secret-access.ts'

export { credentialsContext, providerContext } from '../state/nodes/sealed.ts'

/** Returns the encryption context for the state of a login in progress, which the client holds but must not read. */
export const loginContext = (provider: string, kind: 'browser' | 'device'): string =>
  `login:${kind}:${provider}`

const SealerRequest = z.object({
  text: z.string().max(100_000),
  context: z.string().regex(/^(backup|registry|identity-provider|login|smtp|tls|resource):/),
  token: z.string().optional(),
})

const TaskSecretRequest = z.object({ task: z.string(), attempt: z.int(), id: z.string() })

/** Login state is small and short-lived, so it needs no data key of its own. */
const seal = (key: Uint8Array, text: string, context: string) =>
  (context.startsWith('login:') ? sealText : sealEnvelope)(key, text, context)

/**
 * Encrypts and decrypts secrets with the cluster key. Only voters have the key, so other members ask a voter. They can
 * request only what nodes need for their work, and never the CA's key.
 */
export class Sealer {
  readonly #cluster: Pick<Cluster, 'self' | 'peers' | 'status' | 'state'>
  readonly #keys: Pick<KeyRing, 'current' | 'open'>

  constructor(
    cluster: Pick<Cluster, 'self' | 'peers' | 'status' | 'state'>,
    keys: Pick<KeyRing, 'current' | 'open'>,
  ) {
    this.#cluster = cluster
    this.#keys = keys
    cluster.peers.serve('/secrets/task', async (from, request, response) => {
      const parsed = TaskSecretRequest.safeParse(JSON.parse(await textOf(request)))
      if (!parsed.success) throw new ProblemError('invalid_request', z.prettifyError(parsed.error))
      if (!keys.current()) throw new ProblemError('no_leader', 'This agent has no cluster key.')
      response.end(openForTask(cluster.state(), from, parsed.data, keys))
    })
    for (const what of ['seal', 'open'] as const)
      cluster.peers.serve(`/secrets/${what}`, async (from, request, response) => {
        const parsed = SealerRequest.safeParse(JSON.parse(await textOf(request)))
        const mine = keys.current()
        if (!parsed.success) throw new ProblemError('invalid_request', z.prettifyError(parsed.error))
        if (!mine) throw new ProblemError('no_leader', 'This agent has no cluster key.')
        const { text, context, token } = parsed.data
        const isUserSecret = what === 'open' && /^(resource|backup):/.test(context)
        if (isUserSecret && !mayOpenForPeer(cluster.state(), from, context, token, Date.now()))
          throw new ProblemError('forbidden')
        response.end(what === 'seal' ? seal(mine, text, context) : keys.open(text, context))
      })
  }

  seal(text: string, context: string): Promise<string> {
    return this.#here('seal', text, context)
  }

  /** For a user's secret, a node without the cluster key needs the `token` of the request that it serves. */
  open(sealed: string, context: string, token?: string): Promise<string> {
    return this.#here('open', sealed, context, token)
  }

  async #here(what: 'seal' | 'open', text: string, context: string, token?: string): Promise<string> {
    const key = this.#keys.current()
    if (key) return what === 'seal' ? seal(key, text, context) : this.#keys.open(text, context)
    return this.#byVoter(`/secrets/${what}`, { text, context, token })
  }

  /** Returns the decrypted secret of a task on this node, in base64. */
  async forTask(request: TaskSecret): Promise<string> {
    if (this.#keys.current())
      return openForTask(this.#cluster.state(), this.#cluster.self.node, request, this.#keys)
    return this.#byVoter('/secrets/task', request)
  }

  async #byVoter(path: string, request: object): Promise<string> {
    let last: unknown
    for (const node of this.#voters()) {
      try {
        const answer = await this.#cluster.peers.request(node, {
          method: 'POST',
          path,
          body: JSON.stringify(request),
        })
        return await textOf(answer.body)
      } catch (error) {
        last = error
      }
    }
    if (failedWith(last, 'forbidden')) throw last
    throw new ProblemError('node_unreachable', 'No voter with the cluster key is reachable.', {
      cause: last,
    })
  }

  /** The leader comes first, because it always has the key. */
  #voters(): string[] {
    const { leader, voters } = this.#cluster.status()
    const { nodes } = this.#cluster.state()
    const ids = [...nodes.values()].filter(({ member }) => voters.includes(member)).map(({ id }) => id)
    return [...new Set([...(leader ? [leader] : []), ...ids])].filter((id) => id !== this.#cluster.self.node)
  }
}
