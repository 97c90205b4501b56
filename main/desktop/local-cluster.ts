import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProblemError } from '../../contract/api/problem.ts'
import type { LocalState } from '../bridge/contract.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import { clientOf } from './client.ts'
import type { CurrentCluster } from './current-cluster.ts'
import { endAgent, hasEnded, lastWords, type LocalAgent, startAgent } from './local-agent.ts'
import type { ProfileStore } from './profiles.ts'
import { Upstream } from './upstream.ts'

/** A computer that is busy takes its time; whoever has none can stop it. */
const patience = 5 * 60_000

export interface LocalClusterParts {
  /** The command line with its first arguments; undefined where the app came without an agent. */
  readonly program: readonly string[] | undefined
  readonly folder: string
  readonly store: ProfileStore
  readonly cluster: CurrentCluster
  readonly note: (line: string) => void
}

/** The whole system on this computer, for as long as the app runs: one agent, in which its user is signed in. */
export class LocalCluster {
  readonly #parts: LocalClusterParts
  #agent: LocalAgent | undefined
  /** Of the one before: two at once cannot have the same data. */
  #ending = Promise.resolve()
  #state: LocalState

  constructor(parts: LocalClusterParts) {
    this.#parts = parts
    this.#state = parts.program ? { state: 'off', step: '' } : { state: 'impossible', step: '' }
  }

  get state(): LocalState {
    if (this.#state.state === 'running' && this.#agent && hasEnded(this.#agent.process))
      this.#state = { state: 'failed', step: `The agent ended. Its log is in ${this.#parts.folder}.` }
    return this.#state
  }

  /** Begins to start it; `state` tells how far it is. */
  start(): void {
    const { program } = this.#parts
    if (!program || ['starting', 'running'].includes(this.state.state)) return
    this.#say('starting', 'Starting the agent …')
    this.#start(program).catch(async (error: unknown) => {
      // Its user had enough of it.
      if (this.#state.state !== 'starting') return
      this.#parts.note(`the local cluster did not start: ${String(error)}`)
      await this.stop()
      const why = error instanceof Error ? error.message : String(error)
      this.#say('failed', `${why}. The agent’s log is in ${this.#parts.folder}.`)
    })
  }

  /** The cluster of this computer ends with the app, or when it is stopped: shown again it goes on. Answers whether it starts. */
  async startIfShown(): Promise<boolean> {
    const identity = await readFile(path.join(this.#parts.folder, 'data/identity.json'), 'utf8').catch(
      () => '{}',
    )
    const { cluster } = JSON.parse(identity) as { cluster?: string }
    if (cluster === undefined || cluster !== this.#parts.store.current?.id) return false
    this.start()
    return this.#state.state !== 'running'
  }

  async stop(): Promise<void> {
    const agent = this.#agent
    this.#agent = undefined
    if (!agent) return
    this.#say('off', '')
    this.#ending = endAgent(agent)
    await this.#ending
  }

  async #start(program: readonly string[]): Promise<void> {
    const { folder, store, cluster } = this.#parts
    const before = store.current?.id
    await this.#ending
    const agent = await startAgent(program, folder)
    this.#agent = agent
    const where = agent.docker ? 'in containers' : 'as plain processes: no Docker Engine answers you here'
    this.#say('starting', `Making a cluster of this computer. Experiments will run ${where}.`)
    const { profile, token } = await this.#signIn(agent)
    // Whoever turned to another cluster meanwhile stays there.
    const isAwaited = store.current?.id === before
    await store.put(profile, isAwaited)
    if (isAwaited) await cluster.show(profile)
    cluster.signedIn(token, profile.id)
    this.#say('running', `Runs at ${agent.origin}, until you stop it or quit this app.`)
  }

  /** An agent answers before its cluster is led: asked until it lets its administrator in. */
  async #signIn({ origin, password, process }: LocalAgent) {
    const upstream = new Upstream({ addresses: [origin] }, { patienceMs: 0 })
    const client = clientOf(upstream)
    const deadline = Date.now() + patience
    try {
      for (;;) {
        if (hasEnded(process)) throw new Error(`The agent ended: ${await lastWords(this.#parts.folder)}`)
        try {
          const { token } = await client.call('login.create', { body: { user: 'admin', password } })
          const { id, name } = (await client.call('version.get', {})).cluster
          return { token, profile: { id, name, addresses: [origin] } }
        } catch (error) {
          const passing =
            error instanceof ProblemError &&
            ['no_leader', 'bad_credentials', 'busy', 'rate_limited'].includes(error.code)
          if (!passing || Date.now() > deadline) throw error
        }
        await sleep(250)
      }
    } finally {
      await upstream.close()
    }
  }

  #say(state: LocalState['state'], step: string): void {
    this.#state = { state, step }
  }
}

export function localHandlers(local: LocalCluster): HandlersOf<'local'> {
  return {
    'local.state': async () => local.state,
    'local.start': async () => {
      local.start()
      return local.state
    },
    'local.stop': async () => {
      await local.stop()
      return local.state
    },
  }
}
