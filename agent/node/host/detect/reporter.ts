import { isDeepStrictEqual } from 'node:util'
import type { Logger } from 'pino'
import type { Gpu, Inventory, Resources } from '../../../../contract/index.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import type { Command } from '../../../state/commands.ts'
import { ownedOf } from '../../../state/nodes/devices.ts'
import type { NodeRow, State } from '../../../state/state.ts'
import { bootId } from '../proc.ts'
import { allocatable, type Share } from './allocatable.ts'
import { brokenDevices, evictionsFor } from './device-loss.ts'

export interface ReporterOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'propose'>
  readonly detect: () => Promise<Inventory>
  /** Returns the HOST:PORT at which other agents reach this one. */
  readonly address: () => string
  readonly gatewayPort?: () => number
  readonly share?: Share
  /** Whether a vendor's driver listed its devices at the last detection. */
  readonly answered?: (vendor: Gpu['vendor']) => boolean
  readonly log: Pick<Logger, 'info' | 'warn'>
}

const retryMs = 2_000
/** How long a Docker Engine may be silent before the node reports that it has none, and how often it is asked then. */
const dockerRestartMs = 60_000
const dockerPollMs = 5_000

/** Reports the node's inventory whenever it differs from the one in the replicated state. */
export class NodeReporter {
  readonly #options: ReporterOptions
  #timer: NodeJS.Timeout | undefined
  #retry: NodeJS.Timeout | undefined
  #checking: Promise<void> = Promise.resolve()
  #stopped = false
  /** The last inventory that had a Docker Engine, and the first detection since then that found none. */
  #withDocker: { readonly inventory: Inventory; missingSince?: number } | undefined

  constructor(options: ReporterOptions) {
    this.#options = options
  }

  /** Resolves after the first check, whether or not it could be reported. */
  async start(): Promise<void> {
    this.#timer = setInterval(() => void this.check(), 60_000)
    await this.check()
  }

  async stop(): Promise<void> {
    this.#stopped = true
    clearInterval(this.#timer)
    clearTimeout(this.#retry)
    await this.#checking
  }

  /** Detects the inventory and reports any change. Checks never run concurrently. */
  check(): Promise<void> {
    this.#checking = this.#checking.then(() => this.#check())
    return this.#checking
  }

  async #check(): Promise<void> {
    const { cluster, detect, address, share, answered = () => false, log } = this.#options
    try {
      const inventory = this.#ignoreDockerRestart(await detect())
      const { resources, gpus } = allocatable(inventory, share)
      const now = {
        address: address(),
        gateway_port: this.#options.gatewayPort?.(),
        inventory,
        allocatable: resources,
        gpus,
        boot_id: bootId(),
      }
      const known = cluster.state().nodes.get(cluster.self.node)
      // Evict first, because the report overwrites the previous inventory.
      const sameBoot = known?.boot_id === now.boot_id
      const broken = sameBoot ? brokenDevices(inventory.gpus, known.inventory?.gpus ?? [], answered) : []
      for (const eviction of evictionsFor(cluster.state(), cluster.self.node, broken))
        await this.#propose(eviction)
      // The state records no resources and no gateway for a tie-breaker.
      const recorded = known?.tie_breaker ? { ...now, ...known, allocatable: resources } : known
      const same =
        known?.inventory && recorded?.allocatable && isSame({ ...recorded, inventory: known.inventory }, now)
      if (!same || givenUp(known, cluster.state())) {
        await this.#propose({ type: 'node.report', node: cluster.self.node, ...now })
        log.info({ gpus: gpus.length, ...resources }, 'reported node inventory')
      }
    } catch (error) {
      log.warn({ err: error }, 'failed to report node inventory; retrying')
      // There is probably no leader yet. No task can be placed here until the report succeeds.
      this.#checkAgainIn(retryMs)
    }
  }

  /** Keeps a Docker Engine in the inventory while it restarts. Without one, the cluster would refuse new jobs. */
  #ignoreDockerRestart(inventory: Inventory): Inventory {
    if (inventory.docker) this.#withDocker = { inventory }
    const last = this.#withDocker
    if (inventory.docker || !last) return inventory
    this.#checkAgainIn(dockerPollMs)
    last.missingSince ??= performance.now()
    const { docker, runtimes } = last.inventory
    return performance.now() - last.missingSince < dockerRestartMs
      ? { ...inventory, docker, runtimes }
      : inventory
  }

  #checkAgainIn(ms: number): void {
    clearTimeout(this.#retry)
    if (!this.#stopped) this.#retry = setTimeout(() => void this.check(), ms)
  }

  async #propose(command: Command): Promise<void> {
    const { cluster } = this.#options
    await cluster.propose(command, { kind: 'node', node: cluster.self.node })
  }
}

interface Report {
  readonly boot_id?: string | null
  readonly address: string
  readonly gateway_port?: number
  readonly inventory: Inventory
  readonly allocatable: Resources | null
  readonly gpus: readonly string[]
  /** The reported GPUs that another node owns. */
  readonly refused_gpus?: readonly string[]
}

/** Ignores small changes in free space, which changes constantly and is also sent with heartbeats. */
function isSame(known: Report, now: Report): boolean {
  const drift = Math.abs(known.inventory.disk.free - now.inventory.disk.free)
  return (
    drift < now.inventory.disk.total * 0.05 &&
    known.address === now.address &&
    known.gateway_port === now.gateway_port &&
    known.boot_id === now.boot_id &&
    sameGpus(known, now.gpus) &&
    isDeepStrictEqual({ ...known.allocatable, gpu: 0 }, { ...now.allocatable, gpu: 0 }) &&
    isDeepStrictEqual(withoutFree(known.inventory), withoutFree(now.inventory))
  )
}

/** Whether another node has released a GPU that was refused to this one. It must then be reported again. */
const givenUp = ({ id, refused_gpus = [] }: NodeRow, state: State): boolean =>
  ownedOf({ state }, id, refused_gpus).owned.length > 0

function sameGpus({ gpus, refused_gpus = [] }: Report, now: readonly string[]): boolean {
  return isDeepStrictEqual([...gpus, ...refused_gpus].toSorted(), [...now].toSorted())
}

const withoutFree = (inventory: Inventory) => ({ ...inventory, disk: { ...inventory.disk, free: 0 } })
