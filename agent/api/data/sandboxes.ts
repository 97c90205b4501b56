import { json, text } from 'node:stream/consumers'
import pLimit from 'p-limit'
import { type Actor, limits, type ProblemBody, ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { groupsOf } from '../../node/host/mounts/groups.ts'
import type { Sealer } from '../../pki/sealer.ts'
import type { InputOf, Operation, OutputOf } from '../../sandbox/protocol.ts'
import type { Sandbox, SandboxOptions } from '../../sandbox/sandbox.ts'
import type { SecretReader } from '../../sandbox/sources.ts'
import { pathKey } from '../../state/scheduling/host-paths.ts'
import { resourceContext } from '../../state/nodes/sealed.ts'
import { mayUse } from '../../state/storage/storages.ts'
import { uidOf } from '../../state/users/user-ids.ts'
import { bearerTokenOf, sessionLimitsOf, userOf } from '../access/actors.ts'
import { UserSlots } from '../access/user-slots.ts'
import { checkSessionSecret, withUserAsMember } from '../../state/users/session-jobs.ts'

/** Operations that leave no files, so that any node can run them. */
type Query = 'list' | 'read' | 'preview' | 'check'
interface PeerQuery {
  readonly user: string
  readonly operation: Query
  readonly input: InputOf<Query>
}

const queryMs = 50_000
const peerPath = '/sandbox'

/** Runs sandboxes for requests to the API, within limits for each user and for the agent. */
export class Sandboxes {
  readonly #cluster: Cluster
  readonly #local: Sandbox | undefined
  readonly #open: Sealer['open']
  readonly #downloads = new UserSlots(limits.fetchesPerUser, 'downloads in progress on one agent', 16)
  readonly #queries = new UserSlots(limits.fetchesPerUser, 'previews in progress on one agent', 16)
  /** Each sandbox may take 1 GiB that the scheduler does not know of. */
  readonly #running = { downloads: pLimit(6), queries: pLimit(4) }

  /** `local` is absent on a node without Docker. */
  constructor(cluster: Cluster, local: Sandbox | undefined, open: Sealer['open']) {
    this.#cluster = cluster
    this.#local = local
    this.#open = open
  }

  /** Answers the queries of other agents, which have authorized them. */
  serve(): this {
    this.#cluster.peers.serve(peerPath, async (_from, request, response) => {
      const answer = await this.#queryHere((await json(request)) as PeerQuery).then(
        (output) => ({ output }),
        (error: Error) =>
          error instanceof ProblemError ? { problem: error.toProblem() } : Promise.reject(error),
      )
      response.writeHead(200).end(JSON.stringify(answer))
    })
    return this
  }

  /** Returns the actor's access to their secrets. A token can allow less than its user. */
  readerFor(actor: Actor): SecretReader {
    const session = sessionLimitsOf(actor)
    const open: SecretReader['open'] = async (row) => {
      if (!row.sealed || !mayUse(actor, row))
        throw new ProblemError('forbidden', `Permission denied: you may not use the secret ${row.id}.`, {
          hint: 'Use a token that allows secret:use, or ask the owner to share the secret.',
        })
      if (session) checkSessionSecret(session, row.id)
      return Buffer.from(await this.#open(row.sealed, resourceContext(row), bearerTokenOf(actor)), 'base64')
    }
    const state = this.#cluster.state()
    const user = userOf(actor)
    return { state: session ? withUserAsMember(state, user) : state, user, open }
  }

  /** Runs an operation that writes files, on this node. Throws ProblemError. */
  download<O extends Operation, T>(
    actor: Actor,
    operation: O,
    input: InputOf<O>,
    options: SandboxOptions<O, T>,
  ): Promise<T> {
    return this.#downloads.run(actor, () =>
      this.#running.downloads(() => this.#runHere(userOf(actor), operation, input, options)),
    )
  }

  /** Runs a short operation on this node, or on another if only that has Docker or the host path. Throws ProblemError. */
  query<O extends Query>(
    actor: Actor,
    operation: O,
    input: InputOf<O>,
    prepare?: (content: string) => Promise<void>,
  ): Promise<OutputOf<O>> {
    const query = { user: userOf(actor), operation, input }
    return this.#queries.run(actor, async () => {
      let missing: unknown
      for (const node of prepare ? [] : this.#nodesFor(input))
        try {
          if (node === this.#cluster.self.node) return await this.#queryHere(query)
          const output = await this.#queryThere(node, query)
          if (output) return output
        } catch (error) {
          if (!rootOf(input) || (error as ProblemError).code !== 'not_found') throw error
          missing ??= error
        }
      if (missing) throw missing as Error
      return this.#queryHere(query, prepare)
    })
  }

  #queryHere({ user, operation, input }: PeerQuery, prepare?: (content: string) => Promise<void>) {
    const timeout = new AbortController()
    const timer = setTimeout(
      () =>
        timeout.abort(
          new ProblemError('source_failed', `The data could not be read within ${queryMs / 1000} s.`),
        ),
      queryMs,
    )
    const options = { signal: timeout.signal, prepare, take: (output: OutputOf<Query>) => output }
    return this.#running
      .queries(() => this.#runHere(user, operation, input, options))
      .finally(() => clearTimeout(timer))
  }

  /** Returns undefined if the node does not answer. */
  async #queryThere(node: string, query: PeerQuery): Promise<OutputOf<Query> | undefined> {
    const request = {
      method: 'POST',
      path: peerPath,
      body: JSON.stringify(query),
      timeoutMs: queryMs + 5000,
    } as const
    const answer = await this.#cluster.peers.request(node, request).then(
      ({ body }) => text(body),
      () => '{}',
    )
    const { output, problem } = JSON.parse(answer) as {
      output?: OutputOf<Query>
      problem?: ProblemBody
    }
    if (problem) throw new ProblemError(problem.code, problem.detail, { hint: problem.hint })
    return output
  }

  /** This node comes first. */
  #nodesFor(input: InputOf<Operation>): string[] {
    const { self, peers } = this.#cluster
    const root = rootOf(input)
    return [...this.#cluster.state().nodes.values()]
      .filter(({ id, inventory }) =>
        id === self.node
          ? this.#local
          : inventory?.runtimes.includes('docker') && peers.liveness().get(id)?.liveness !== 'unreachable',
      )
      .filter(({ paths }) => !root || paths?.[pathKey(root)] === 'found')
      .map(({ id }) => id)
      .sort((a, b) => Number(b === self.node) - Number(a === self.node))
  }

  async #runHere<O extends Operation, T>(
    user: string,
    operation: O,
    input: InputOf<O>,
    options: SandboxOptions<O, T>,
  ): Promise<T> {
    const state = this.#cluster.state()
    const { name = '' } = state.nodes.get(this.#cluster.self.node) ?? {}
    const able = this.#nodesFor(input)
    if (!this.#local || !able.includes(this.#cluster.self.node)) {
      const names = able.map((id) => state.nodes.get(id)?.name).slice(0, 5)
      const cause = this.#local
        ? `does not have the directory ${rootOf(input)}`
        : 'has no Docker, which is needed to test storages and to download or preview data'
      const remedy = this.#local ? 'Mount the directory on a node' : 'Ask an admin to add a node with Docker'
      const alternative = operation === 'check' ? '' : ', or upload the files from your computer'
      throw new ProblemError('conflict', `Node ${name} ${cause}.`, {
        hint: names.length
          ? `Log in to one of these nodes: ${names.join(', ')}.`
          : `No other node can do it either. ${remedy}${alternative}.`,
      })
    }
    options.signal.throwIfAborted()
    const { groups } = await groupsOf(state, user)
    return this.#local.run({ operation, input, user: { uid: uidOf(state, user), groups } }, options)
  }
}

/** Returns the host directory that an operation reads, if any. */
function rootOf(input: InputOf<Operation>): string | undefined {
  const source = 'source' in input ? input.source : input
  return source && 'connection' in source && source.connection.type === 'nfs'
    ? source.connection.url
    : undefined
}
