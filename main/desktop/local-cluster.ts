import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProblemError } from '../../contract/api/problem.ts'
import type { LocalState } from '../bridge/contract.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import { withClient } from './client.ts'
import type { CurrentCluster } from './current-cluster.ts'
import { stopAgent, hasExited, lastLogLine, type LocalAgent, startAgent } from './local-agent.ts'
import type { ProfileStore } from './profiles.ts'
import type { AgentProgram } from './shipped.ts'

/** Generous, because the computer may be busy and the user can cancel. */
const startTimeoutMs = 5 * 60_000

export interface LocalClusterParts {
  /** Undefined if the app was shipped without an agent. */
  readonly program: AgentProgram | undefined
  readonly folder: string
  readonly store: ProfileStore
  readonly cluster: CurrentCluster
  readonly note: (line: string) => void
}

/** A single-node cluster on this computer. It runs while the app does, and the user is logged in as its admin. */
export class LocalCluster {
  readonly #parts: LocalClusterParts
  #agent: LocalAgent | undefined
  /** The previous agent's shutdown. Two agents cannot share a data directory. */
  #ending = Promise.resolve()
  #unpacking: Promise<readonly string[]> | undefined
  #state: LocalState

  constructor(parts: LocalClusterParts) {
    this.#parts = parts
    this.#state = parts.program ? { state: 'off', step: '' } : { state: 'impossible', step: '' }
  }

  get state(): LocalState {
    if (this.#state.state === 'running' && this.#agent && hasExited(this.#agent.process))
      this.#state = { state: 'failed', step: `The agent exited. See its log in ${this.#parts.folder}.` }
    return this.#state
  }

  /** Starts the cluster in the background. `state` reports the progress. */
  start(): void {
    const { program } = this.#parts
    if (!program || ['starting', 'running'].includes(this.state.state)) return
    this.#setState('starting', 'Starting the agent…')
    this.#start(program).catch(async (error: unknown) => {
      // The user cancelled the start.
      if (this.#state.state !== 'starting') return
      this.#parts.note(`failed to start the local cluster: ${String(error)}`)
      await this.stop()
      const why = error instanceof Error ? error.message : String(error)
      this.#setState('failed', `${why.replace(/\.$/, '')}. See the agent's log in ${this.#parts.folder}.`)
    })
  }

  /** Starts the local cluster if it is the selected one. Returns whether it is starting. */
  async startIfSelected(): Promise<boolean> {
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
    if (agent || this.#state.state === 'starting') this.#setState('off', '')
    if (!agent) return
    this.#ending = stopAgent(agent)
    await this.#ending
  }

  async #start(program: AgentProgram): Promise<void> {
    const { folder, store, cluster } = this.#parts
    const before = store.current?.id
    const state = this.#state
    await this.#ending
    const command = await (this.#unpacking ??= program(folder).finally(() => (this.#unpacking = undefined)))
    // The user can cancel, and also start again, while the agent is unpacked.
    if (this.#state !== state) return
    const agent = await startAgent(command, folder)
    this.#agent = agent
    const where = agent.docker
      ? 'in containers'
      : 'as plain processes, because Docker Engine is not available'
    this.#setState('starting', `Creating a local cluster. Experiments will run ${where}.`)
    const { profile, token } = await this.#logIn(agent)
    // If the user switched to another cluster meanwhile, do not switch back.
    const isAwaited = store.current?.id === before
    await store.put(profile, isAwaited)
    if (isAwaited) cluster.select(profile)
    cluster.loggedIn(token, profile.id)
    this.#setState('running', `Running at ${agent.origin} until you stop it or quit this app.`)
  }

  /** Retries the login, because an agent responds before its cluster has a leader. */
  #logIn({ origin, password, process }: LocalAgent) {
    const deadline = Date.now() + startTimeoutMs
    return withClient({ addresses: [origin], patienceMs: 0 }, async (client) => {
      for (;;) {
        if (hasExited(process)) throw new Error(`The agent exited: ${await lastLogLine(this.#parts.folder)}`)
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
    })
  }

  #setState(state: LocalState['state'], step: string): void {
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
