import { isIPv4 } from 'node:net'
import { promisify } from 'node:util'
import Docker from 'dockerode'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { within } from './deadline.ts'

/** The newest version of the engine's API that this code was written against. */
const newest = '1.47'

export interface EngineVersion {
  readonly version: string
  readonly api: string
}

/** The information that an engine reports about itself and its host. */
export interface EngineFacts {
  readonly Driver: string
  readonly DriverStatus?: readonly (readonly [name: string, value: string])[] | null
  readonly Containerd?: { readonly Address?: string; readonly Namespaces?: { readonly Containers?: string } }
  readonly CgroupVersion?: string
  readonly CgroupDriver: string
  readonly NCPU: number
  readonly CpuCfsQuota: boolean
  readonly MemoryLimit?: boolean
  readonly PidsLimit?: boolean
  readonly Runtimes?: Record<string, unknown>
  readonly DefaultRuntime?: string
  readonly CDISpecDirs?: string[] | null
  /** Docker hides the password in a proxy's URL. */
  readonly HttpProxy?: string
  readonly HttpsProxy?: string
  readonly NoProxy?: string
  readonly RegistryConfig?: {
    readonly Mirrors?: readonly string[] | null
    readonly IndexConfigs?: Record<string, { readonly Secure: boolean }> | null
  }
  readonly Labels?: readonly string[] | null
  readonly SecurityOptions?: readonly string[]
  /** The engine's `data-root`. With the containerd image store, layers are elsewhere. */
  readonly DockerRootDir?: string
  /** Whether containers keep running while the engine is stopped. */
  readonly LiveRestoreEnabled?: boolean
  /** Whether the engine has the default bridge network, which can be disabled. */
  readonly bridged: boolean
  /** The host's IPv4 address on that network, if the engine names it. */
  readonly gateway?: string | undefined
}

export const defaultDockerSocket = '/var/run/docker.sock'

/** A Docker Engine on its socket. It may be started, stopped or upgraded while we run. */
export class DockerEngine {
  readonly socketPath: string
  #client: Promise<{ docker: Docker; engine: EngineVersion }> | undefined
  #facts: { readonly of: EngineVersion; readonly told: EngineFacts } | undefined
  #images: { bytes?: number | undefined; nextAt: number } = { nextAt: 0 }

  constructor(socketPath = defaultDockerSocket) {
    this.socketPath = socketPath
  }

  /** Returns a client with the negotiated API version. Throws if the engine does not respond. */
  async client(): Promise<Docker> {
    return (await this.#connect()).docker
  }

  async version(): Promise<EngineVersion> {
    return (await this.#connect()).engine
  }

  /**
   * Returns the cached facts. An engine in a leaderless Swarm takes up to a minute to report them, although it starts
   * containers normally.
   */
  async facts(): Promise<EngineFacts> {
    return this.#facts?.told ?? (await this.refresh())
  }

  /** Queries the facts again. On failure, returns the cached ones if the engine's version is unchanged. */
  async refresh(): Promise<EngineFacts> {
    const docker = await this.client()
    const of = await this.version()
    const told = await within(10_000, factsOf(docker), 'the Docker Engine').catch((error: unknown) => {
      const known = this.#facts
      if (known?.of.version === of.version && known.of.api === of.api) return known.told
      throw error
    })
    this.#facts = { of, told }
    return told
  }

  /** Returns the last measured size of all images, and starts a new measurement every ten minutes. */
  imageBytes(): number | undefined {
    if (performance.now() >= this.#images.nextAt) {
      this.#images.nextAt = Infinity
      void this.#measureImages()
        .catch(() => undefined)
        .then((bytes) => (this.#images = { bytes, nextAt: performance.now() + 600_000 }))
    }
    return this.#images.bytes
  }

  async #measureImages(): Promise<number | undefined> {
    const { docker, engine } = await this.#connect()
    // Before API 1.42, the engine would also read through all of its volumes.
    if (Number(engine.api.split('.')[1]) < 42) return undefined
    const request = {
      path: '/system/df?',
      method: 'GET',
      options: { type: 'image' },
      statusCodes: { 200: true },
    }
    const usage = await promisify(docker.modem.dial.bind(docker.modem))(request)
    return (usage as { LayersSize?: number }).LayersSize
  }

  /** Names the limits that the engine accepts for a container, but then discards. */
  warnings(): Message[] {
    const { MemoryLimit: memory, CpuCfsQuota: cpu, PidsLimit: pids } = this.#facts?.told ?? {}
    const controllers = Object.entries({ memory, cpu, pids }).flatMap(([name, has]) =>
      has === false ? name : [],
    )
    return controllers.length ? [message('docker.no_limits', { controllers })] : []
  }

  /** Discards the negotiated API version, because the engine may have been upgraded. */
  reset(): void {
    this.#client = undefined
  }

  #connect() {
    this.#client ??= this.#negotiate().catch((error: unknown) => {
      this.#client = undefined
      throw error
    })
    return this.#client
  }

  async #negotiate() {
    // An engine that accepts connections but does not respond counts as down.
    const found = await within(10_000, this.#docker().version(), 'the Docker Engine')
    const api = negotiated(found.ApiVersion, found.MinAPIVersion)
    return { docker: this.#docker(`v${api}`), engine: { version: found.Version, api } }
  }

  #docker(version?: string): Docker {
    // `host` is named so that DOCKER_HOST of our environment cannot lead elsewhere.
    return new Docker({ socketPath: this.socketPath, host: undefined, ...(version ? { version } : {}) })
  }
}

async function factsOf(docker: Docker): Promise<EngineFacts> {
  const [info, bridge] = await Promise.all([
    docker.info() as Promise<Omit<EngineFacts, 'bridged'>>,
    docker.getNetwork('bridge').inspect().catch(gone),
  ])
  return { ...info, bridged: bridge !== undefined, gateway: bridge && gatewayOf(bridge) }
}

/** An older engine omits the gateway of a bridge that it has just created. It is then the subnet's first address. */
export function gatewayOf({ IPAM }: Pick<Docker.NetworkInspectInfo, 'IPAM'>): string | undefined {
  const first = (subnet = '') => subnet.replace(/\.(\d+)\/\d+$/, (_, last) => `.${Number(last) + 1}`)
  return IPAM?.Config?.map(({ Gateway, Subnet }) => Gateway || first(Subnet)).find((one) => isIPv4(one))
}

/** Returns the newest API version that both the agent and the engine support. */
export function negotiated(engineNewest: string, engineOldest: string | undefined): string {
  const ours = compareVersions(engineNewest, newest) < 0 ? engineNewest : newest
  return engineOldest && compareVersions(ours, engineOldest) < 0 ? engineOldest : ours
}

function compareVersions(a: string, b: string): number {
  const [left, right] = [a, b].map((version) => version.split('.').map(Number))
  return (left?.[0] ?? 0) - (right?.[0] ?? 0) || (left?.[1] ?? 0) - (right?.[1] ?? 0)
}

/** Returns the HTTP status of an engine error, or undefined if the engine did not respond. */
export function statusOf(error: unknown): number | undefined {
  const status = (error as { statusCode?: unknown }).statusCode
  return typeof status === 'number' ? status : undefined
}

/** Returns the engine's own message for an error. */
export function messageOf(error: unknown): string {
  const engineMessage = (error as { json?: { message?: unknown } }).json?.message
  if (typeof engineMessage === 'string') return engineMessage
  return error instanceof Error ? error.message : String(error)
}

/** A `.catch` handler that turns "not found" into undefined. */
export function gone(error: unknown): undefined {
  if (statusOf(error) === 404) return undefined
  throw error
}

/** Whether the UIDs in the engine's containers differ from the host's. */
export const hasOwnUsers = ({ SecurityOptions }: EngineFacts): boolean =>
  SecurityOptions?.some((option) => /^name=(userns|rootless)/.test(option)) ?? false
