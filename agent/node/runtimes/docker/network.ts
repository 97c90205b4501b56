import { createHash } from 'node:crypto'
import type Docker from 'dockerode'
import { within } from '../../host/deadline.ts'
import { type DockerEngine, gone, messageOf, statusOf } from '../../host/docker-engine.ts'
import { labelFilter, labels } from './spec.ts'
import type { Owner } from './owner.ts'
import { isHolder } from './ready-networks.ts'
import { chooseSubnet, isMisplaced, noSubnetError, type SubnetSettings } from './subnets.ts'

/**
 * Returns the name of a network. Single tasks share one on which containers cannot reach each other. Each user's gangs
 * have their own. Each network takes a subnet away from the host, so there is not one per task.
 */
export function networkName({ cluster, node }: Owner, user: string | undefined): string {
  const whose = [cluster, node, ...(user === undefined ? [] : [user])].join('/')
  return `sdc-${createHash('sha256').update(whose).digest('hex').slice(0, 20)}`
}

/**
 * The networks of this agent's tasks. They are cached, because an engine in a leaderless Swarm takes twenty seconds to
 * list them, and concurrent requests can create duplicates.
 */
export class Networks {
  readonly #owner: Owner
  readonly #known = new Map<string, Promise<string>>()
  readonly #formerly: readonly Owner[]
  readonly #settings: () => SubnetSettings
  #listed: Promise<Docker.NetworkInspectInfo[]> | undefined
  #isMoving = false

  constructor(
    owner: Owner,
    formerly: readonly Owner[] = [],
    settings = (): SubnetSettings => ({ reserved: [] }),
  ) {
    this.#settings = settings
    this.#formerly = formerly
    this.#owner = owner
  }

  /** Returns the network for a user's gangs, or for single tasks if no user is given. Creates it if needed. */
  of(docker: Docker, user: string | undefined): Promise<string> {
    const name = networkName(this.#owner, user)
    const known = this.#known.get(name)
    if (known) return known
    const found = findOrMake(docker, this.#owner, user, this.#settings()).finally(
      () => (this.#listed = undefined),
    )
    this.#known.set(name, found)
    // The next start tries again.
    found.catch(() => this.#known.delete(name))
    return found
  }

  /** Returns the host's interfaces of all networks, including those that earlier runs of the agent created. */
  async bridges(engine: Pick<DockerEngine, 'client'>): Promise<string[]> {
    return (await this.#list(engine)).map(({ Id }) => `br-${Id.slice(0, 12)}`)
  }

  #list(engine: Pick<DockerEngine, 'client'>): Promise<Docker.NetworkInspectInfo[]> {
    const list = async (owner: Owner) =>
      (await engine.client()).listNetworks({ filters: { label: labelFilter(owner) } })
    this.#listed ??= within(
      60_000,
      Promise.all([this.#owner, ...this.#formerly].map(list)),
      'the Docker Engine',
    ).then(
      (all) => all.flat(),
      (error: unknown) => {
        this.#listed = undefined
        throw error
      },
    )
    return this.#listed
  }

  /**
   * Removes the networks without tasks whose subnet is not allowed. The next start creates them with another subnet.
   * `release` removes the idle holders. Never throws, because the caller tries again.
   */
  async removeMisplaced(
    engine: Pick<DockerEngine, 'client'>,
    release: (docker: Docker) => unknown,
  ): Promise<void> {
    if (this.#isMoving) return
    this.#isMoving = true
    try {
      const settings = this.#settings()
      for (const network of (await this.#list(engine)).filter((one) => isMisplaced(one, settings))) {
        const docker = await engine.client()
        const hasHolders = network.Name === networkName(this.#owner, undefined)
        if (await hasTasks(docker, this.#owner, network.Name, hasHolders)) continue
        // A node that works must not lose its network before there is a subnet for the next one.
        if (!(await chooseSubnet(docker, settings))) return
        if (hasHolders) await release(docker)
        await removeIfUnused(docker, network.Id)
        this.forget()
      }
    } catch {
      // The engine is down.
    } finally {
      this.#isMoving = false
    }
  }

  /** Clears the cache, because the networks may have been removed externally. */
  forget(): void {
    this.#known.clear()
    this.#listed = undefined
  }
}

/** Whether a task runs or is about to start on a network, directly or in the namespace of one of its holders. */
async function hasTasks(docker: Docker, owner: Owner, name: string, hasHolders: boolean): Promise<boolean> {
  const filters = { label: labelFilter(owner), status: ['created', 'running', 'paused'] }
  const tasks = (await docker.listContainers({ all: true, filters })).filter((one) => !isHolder(one))
  const modes = tasks.map((one) => one.HostConfig.NetworkMode)
  return modes.some((mode) => mode === name || (hasHolders && mode.startsWith('container:')))
}

const maxTries = 10
const mtuOption = 'com.docker.network.driver.mtu'

const mtuOf = async (docker: Docker, network: string) =>
  (await docker.getNetwork(network).inspect().catch(gone))?.Options?.[mtuOption] ?? '1500'

async function findOrMake(docker: Docker, owner: Owner, user: string | undefined, settings: SubnetSettings) {
  const name = networkName(owner, user)
  // The engine applies its `mtu` setting only to its default network.
  const mtu = await mtuOf(docker, 'bridge')
  if (await find(docker, name)) {
    if ((await mtuOf(docker, name)) === mtu) return name
    await removeIfUnused(docker, name)
    if (await find(docker, name)) return name
  }
  const make = (Subnet: string) =>
    docker.createNetwork({
      Name: name,
      CheckDuplicate: true,
      Driver: 'bridge',
      IPAM: { Driver: 'default', Config: [{ Subnet, Gateway: Subnet.replace(/0\/.*/, '1') }] },
      Labels: { [labels.cluster]: owner.cluster, [labels.node]: owner.node },
      Options: {
        'com.docker.network.bridge.enable_icc': String(user !== undefined),
        ...(mtu !== '1500' && { [mtuOption]: mtu }),
      },
    })
  // Each network starts its search elsewhere, so that concurrent starts rarely choose the same subnet.
  const choose = () => chooseSubnet(docker, settings, parseInt(name.slice(-4), 16))
  for (let tries = 1; ; tries++) {
    const subnet = (await choose()) ?? (await removeUnused(docker, owner).then(choose))
    if (!subnet) throw noSubnetError(settings)
    try {
      await make(subnet)
      break
    } catch (error) {
      // A concurrent start may have created it, or taken the subnet.
      if (await find(docker, name)) break
      if (tries === maxTries || !/overlap/i.test(messageOf(error))) throw error
    }
  }
  const created = await find(docker, name)
  if (!created) throw new Error(`network ${name} not found after it was created`)
  return created
}

/** Returns the network's name if it exists. Removes unused duplicates, which make the name ambiguous. */
async function find(docker: Docker, name: string): Promise<string | undefined> {
  // The engine's filter also matches substrings.
  const all = (await docker.listNetworks({ filters: { name: [name] } })).filter(({ Name }) => Name === name)
  const others = all.toSorted((a, b) => (a.Created ?? '').localeCompare(b.Created ?? '')).slice(1)
  for (const { Id } of others) await removeIfUnused(docker, Id)
  return all[0]?.Name
}

/** Removes this agent's networks that have no containers. */
export async function removeUnused(docker: Docker, owner: Owner): Promise<void> {
  const label = [`${labels.cluster}=${owner.cluster}`, `${labels.node}=${owner.node}`]
  for (const { Id } of await docker.listNetworks({ filters: { label } })) await removeIfUnused(docker, Id)
}

async function removeIfUnused(docker: Docker, id: string): Promise<void> {
  await docker
    .getNetwork(id)
    .remove()
    .catch((error: unknown) => {
      // 403: it is in use; 404: it is gone.
      if (statusOf(error) !== 403 && statusOf(error) !== 404 && statusOf(error) !== 409) throw error
    })
}
