import { createHash } from 'node:crypto'
import type Docker from 'dockerode'
import { within } from '../../host/deadline.ts'
import { type DockerEngine, gone, messageOf, statusOf } from '../../host/docker-engine.ts'
import { labelFilter, labels } from './spec.ts'
import type { Owner } from './owner.ts'

/**
 * Returns the name of a network. Single tasks share one on which containers cannot reach each other. Each user's gangs
 * have their own. An engine has addresses for only about thirty networks, so there cannot be one per task.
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
  #bridges: Promise<string[]> | undefined

  constructor(owner: Owner, formerly: readonly Owner[] = []) {
    this.#formerly = formerly
    this.#owner = owner
  }

  /** Returns the network for a user's gangs, or for single tasks if no user is given. Creates it if needed. */
  of(docker: Docker, user: string | undefined): Promise<string> {
    const name = networkName(this.#owner, user)
    const known = this.#known.get(name)
    if (known) return known
    const found = findOrMake(docker, name, this.#owner, user).finally(() => (this.#bridges = undefined))
    this.#known.set(name, found)
    // The next start tries again.
    found.catch(() => this.#known.delete(name))
    return found
  }

  /** Returns the host's interfaces of all networks, including those that earlier runs of the agent created. */
  bridges(engine: Pick<DockerEngine, 'client'>): Promise<string[]> {
    const list = async (owner: Owner) =>
      (await engine.client()).listNetworks({ filters: { label: labelFilter(owner) } })
    this.#bridges ??= within(
      60_000,
      Promise.all([this.#owner, ...this.#formerly].map(list)),
      'the Docker Engine',
    ).then(
      (all) => all.flat().map(({ Id }) => `br-${Id.slice(0, 12)}`),
      (error: unknown) => {
        this.#bridges = undefined
        throw error
      },
    )
    return this.#bridges
  }

  /** Clears the cache, because the networks may have been removed externally. */
  forget(): void {
    this.#known.clear()
    this.#bridges = undefined
  }
}

const mtuOption = 'com.docker.network.driver.mtu'

const mtuOf = async (docker: Docker, network: string) =>
  (await docker.getNetwork(network).inspect().catch(gone))?.Options?.[mtuOption] ?? '1500'

async function findOrMake(docker: Docker, name: string, owner: Owner, user: string | undefined) {
  // The engine applies its `mtu` setting only to its default network.
  const mtu = await mtuOf(docker, 'bridge')
  if (await find(docker, name)) {
    if ((await mtuOf(docker, name)) === mtu) return name
    await removeIfUnused(docker, name)
    if (await find(docker, name)) return name
  }
  const make = () =>
    docker.createNetwork({
      Name: name,
      CheckDuplicate: true,
      Driver: 'bridge',
      Labels: { [labels.cluster]: owner.cluster, [labels.node]: owner.node },
      Options: {
        'com.docker.network.bridge.enable_icc': String(user !== undefined),
        ...(mtu !== '1500' && { [mtuOption]: mtu }),
      },
    })
  try {
    await make()
  } catch (error) {
    // A concurrent start may have created it.
    const existing = await find(docker, name)
    if (existing) return existing
    // If the address pool is exhausted, remove unused networks and retry.
    if (!/address pool/.test(messageOf(error))) throw error
    await removeUnused(docker, owner)
    await make()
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
