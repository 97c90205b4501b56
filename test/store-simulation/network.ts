// Carries requests between the agents in memory. Each request and each reply is a pause point.
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import { Readable, Writable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { type LogDouble, PeersDouble } from '../../agent/api/testing/cluster-double.ts'
import type { PeerHandler, PeerRequest, PeerResponse } from '../../agent/cluster-interface/cluster.ts'
import { unlessAborted } from '../../agent/store/peer-io.ts'
import { ProblemError } from '../../contract/index.ts'
import { type AgentProcess, contexts, pausePoint } from './scheduler.ts'

/** The part of the cluster that connects its agents. */
export interface Network {
  readonly log: LogDouble
  /** Returns undefined if the node's agent is down. */
  peersOf(node: string): SimulatedPeers | undefined
  losesReply(request: string): boolean
}

const streamOf = (content: Buffer) => Readable.from(content.length ? [content] : [], { objectMode: false })

/** Collects a handler's whole response, so that no stream connects the code of two agents. */
class RecordedResponse extends Writable {
  readonly chunks: Buffer[] = []
  status = 200
  headers: IncomingHttpHeaders = {}

  writeHead(status: number, headers: Record<string, unknown> = {}): this {
    this.status = status
    this.headers = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)]))
    return this
  }

  flushHeaders(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.chunks.push(chunk)
    done()
  }
}

/** One agent's connection to the others. */
export class SimulatedPeers extends PeersDouble {
  readonly #cluster: Network
  readonly #agent: AgentProcess
  readonly #handlers = new Map<string, PeerHandler>()

  constructor(cluster: Network, agent: AgentProcess) {
    super(cluster.log, agent.node)
    this.#cluster = cluster
    this.#agent = agent
  }

  override serve(prefix: string, handler: PeerHandler): void {
    this.#handlers.set(prefix, handler)
  }

  override async request(node: string, request: PeerRequest): Promise<PeerResponse> {
    const { body = '', method, path, signal, timeoutMs = 5000 } = request
    const content = body instanceof Readable ? await buffer(body) : Buffer.from(body)
    const exchange = async () => {
      const name = `${method} ${path.replace(/([0-9a-f]{6})[0-9a-f]{58}/, '$1')}`
      await pausePoint(`send ${name} to ${node}`)
      const target = this.#cluster.peersOf(node)
      if (!target) return undefined
      const answer = target.#answer(this.#agent.node, request, content)
      await answer.catch(() => undefined)
      await pausePoint(`receive the reply to ${name}`)
      return this.#cluster.losesReply(name) ? undefined : answer
    }
    const signals = [AbortSignal.timeout(timeoutMs), ...(signal ? [signal] : [])]
    const response = !signal?.aborted && (await unlessAborted(exchange(), AbortSignal.any(signals)))
    if (!response) throw new ProblemError('node_unreachable', `${node} did not respond.`)
    return {
      status: response.status,
      headers: response.headers,
      body: streamOf(Buffer.concat(response.chunks)),
    }
  }

  /** Runs the handler in this agent's process, as a part of the caller's operation. Returns undefined after a crash. */
  async #answer(from: string, { method, path, headers = {} }: PeerRequest, content: Buffer) {
    const agent = this.#agent
    const context = contexts.getStore()
    const handler = this.#handlers.entries().find(([prefix]) => path.startsWith(prefix))?.[1]
    if (!context || !handler) throw new ProblemError('not_found')
    const crash = Promise.withResolvers<undefined>()
    const reset = () => crash.resolve(undefined)
    agent.descriptors.add(reset)
    const answer = contexts.run({ ...context, agent }, async () => {
      const request = Object.assign(streamOf(content), { method, url: path, headers })
      const response = new RecordedResponse()
      await handler(from, request as IncomingMessage, response as unknown as ServerResponse)
      return response.writableEnded ? response : undefined
    })
    return Promise.race([answer, crash.promise])
      .catch((error: unknown) => {
        throw error instanceof ProblemError ? error : new ProblemError('internal', String(error))
      })
      .finally(() => agent.descriptors.delete(reset))
  }
}
