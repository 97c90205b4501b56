import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { setTimeout as pause } from 'node:timers/promises'
import type { Logger } from 'pino'
import { ProblemError, ReleaseVersion } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { upgradeOf, wantedOf } from '../state/nodes/upgrade.ts'
import type { Blobs } from '../store/store.ts'
import { readManifest } from './verify.ts'
import type { Versions } from './versions.ts'

export interface NodeUpgradeOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'propose' | 'barrier' | 'onApplied'>
  readonly blobs: Pick<Blobs, 'open'>
  /** The version store, or undefined if this agent cannot upgrade itself. */
  readonly versions:
    | Pick<Versions, 'has' | 'refusal' | 'install' | 'switchTo' | 'confirm' | 'failed' | 'forgetFailed'>
    | undefined
  /** The public key (PEM) that verifies releases. */
  readonly key: string | undefined
  /** The running version. */
  readonly version: string
  /** Stops the agent cleanly, so that its service restarts it. */
  readonly restart: () => void
  readonly log: Pick<Logger, 'info' | 'warn'>
  readonly retryMs?: number
}

/** Runs on every node. It switches to the target version when it is this node's turn, and reports the result. */
export class NodeUpgrade {
  readonly #options: NodeUpgradeOptions
  readonly #stopped = new AbortController()
  #unsubscribe: () => void = () => undefined
  #confirmed = false
  #switching = false
  #again = false
  #work: Promise<void> | undefined

  constructor(options: NodeUpgradeOptions) {
    this.#options = options
  }

  /** Starts watching for upgrades. Call it after the agent has adopted its tasks. */
  start(): void {
    this.#unsubscribe = this.#options.cluster.onApplied(({ changed, restored }) => {
      if (restored || changed.has('upgrade')) this.#reconcile()
    })
    this.#reconcile()
  }

  async stop(): Promise<void> {
    this.#unsubscribe()
    this.#stopped.abort()
    await this.#work
  }

  #reconcile(): void {
    this.#again = true
    this.#work ??= this.#run().finally(() => (this.#work = undefined))
  }

  async #run(): Promise<void> {
    const { log, retryMs = 1_000 } = this.#options
    while (this.#again && !this.#switching && !this.#stopped.signal.aborted) {
      this.#again = false
      try {
        await this.#step()
      } catch (err) {
        // Retry until there is a leader. Having none is normal at start-up, so that is not logged.
        if (this.#confirmed || !(err instanceof ProblemError))
          log.warn({ err }, 'the upgrade of this agent cannot continue yet')
        await pause(retryMs, undefined, { signal: this.#stopped.signal }).catch(() => undefined)
        this.#again = true
      }
    }
  }

  async #step(): Promise<void> {
    const { cluster, version, versions } = this.#options
    // A successful barrier shows that this version has rejoined the cluster and caught up.
    if (!this.#confirmed) {
      await cluster.barrier()
      await versions?.confirm(version)
      this.#confirmed = true
    }
    const { node } = cluster.self
    const row = upgradeOf(cluster.state())
    const failed = await versions?.failed()
    if (failed) {
      await this.#reportFailure(failed.version, failed.message)
      await versions?.forgetFailed()
      return
    }
    if (row?.turn !== node) return
    const wanted = wantedOf(row, node)
    if (wanted === version)
      await cluster.propose({ type: 'upgrade.done', node, version }, { kind: 'node', node })
    else if (wanted !== undefined) await this.#become(wanted)
  }

  async #become(version: string): Promise<void> {
    const { versions, log } = this.#options
    try {
      if (!versions) throw new Error('its agent was not started by its service')
      // The version names a directory whose program then runs as root, and any node can forge the state.
      if (!ReleaseVersion.safeParse(version).success) throw new Error('that is not a version number')
      const refusal = versions.refusal(version)
      if (refusal !== undefined) throw new Error(refusal)
      if (!(await versions.has(version))) await this.#install(version)
    } catch (error) {
      if (error instanceof ProblemError && passing.has(error.code)) throw error
      const hint = error instanceof ProblemError && error.hint ? ` ${error.hint}` : ''
      return this.#reportFailure(version, error instanceof Error ? error.message + hint : String(error))
    }
    await versions.switchTo(version)
    log.warn(`restarting the agent as version ${version}; tasks keep running`)
    this.#switching = true
    this.#options.restart()
  }

  /** Installs a release. The signature is verified again, so that this host need not trust other agents. */
  async #install(version: string): Promise<void> {
    const { cluster, blobs, versions, key, log } = this.#options
    const row = cluster.state().releases.get(version)
    if (!row) throw new Error(`release ${version} not found`)
    const { files } = readManifest(row.manifest, row.signature, key)
    const platform = `linux-${process.arch}`
    const file = files.find((one) => one.kind === 'agent' && one.platform === platform)
    if (!file) throw new Error(`the release has no agent for ${platform}`)
    log.info(`downloading version ${version}`)
    const { body } = await blobs.open(file.sha256, row.holders)
    await versions?.install(version, Readable.from(checked(body, file)))
  }

  async #reportFailure(version: string, message: string): Promise<void> {
    const { cluster, log } = this.#options
    const { node } = cluster.self
    log.warn(`failed to switch to version ${version}: ${message}`)
    await cluster.propose({ type: 'upgrade.failed', node, version, message }, { kind: 'node', node })
  }
}

/** Passes the content through, and throws if it does not match the signed digest. */
async function* checked(
  body: Readable,
  { name, sha256 }: { name: string; sha256: string },
): AsyncGenerator<Buffer> {
  const hash = createHash('sha256')
  for await (const chunk of body as AsyncIterable<Buffer>) {
    hash.update(chunk)
    yield chunk
  }
  if (hash.digest('hex') !== sha256) throw new Error(`${name} does not match its signed digest`)
}

/** The transient errors, which are retried. */
const passing = new Set(['node_unreachable', 'no_leader', 'busy', 'outcome_unknown'])
