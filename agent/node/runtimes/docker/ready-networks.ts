import { randomBytes } from 'node:crypto'
import { stat } from 'node:fs/promises'
import type Docker from 'dockerode'
import { absent } from '../../host/files.ts'
import { gone, statusOf } from '../../host/docker-engine.ts'
import { helperLimits } from './helper-limits.ts'
import { idleProgram, loadIdleImage } from './idle-image.ts'
import { lowPortsClosed } from './low-ports.ts'
import { hostNames, labelFilter, labels } from './spec.ts'
import type { Owner } from './owner.ts'

/** Marks the containers that do nothing but hold a network. */
const holderLabel = 'submarine.holds-network'
/** The label's value. A holder with another value has other settings, and is not used. */
const holderVersion = '2'

/** The engine copies the DNS configuration from these files when it creates a holder, so a change makes holders stale. */
const resolvers = ['/etc/resolv.conf', '/run/systemd/resolve/resolv.conf']

/** How long unused holders are retained, in ms. One always stays. */
const keepMs = 5 * 60_000

export interface Holder {
  readonly id: string
  readonly madeAt: number
  freeSince: number
}

/** The fields of a container in the engine's list. */
export type Listed = Pick<
  Docker.ContainerInfo,
  'Id' | 'ImageID' | 'Created' | 'State' | 'Labels' | 'HostConfig'
>

/**
 * Keeps a network namespace ready, held by an idle container, because creating one is the slowest part of starting a
 * container. One task at a time joins it, and only tasks that cannot leave anything behind in it.
 */
export class ReadyNetworks {
  readonly #owner: Owner
  readonly #free: Holder[] = []
  /** The holders in use, by the ID of the container that joined them. */
  readonly #joined = new Map<string, Holder>()
  /** Every holder this agent has seen, so that a stale container list does not add one again. */
  readonly #known = new Set<string>()
  #making: Promise<void> | undefined

  constructor(owner: Owner) {
    this.#owner = owner
  }

  /** Takes a holder for one container's exclusive use. Returns undefined if none is ready. */
  async take(docker: Docker): Promise<Holder | undefined> {
    const changes = await Promise.all(resolvers.map((file) => stat(file).catch(absent)))
    const changed = Math.max(...changes.map((change) => change?.mtimeMs ?? 0))
    // Prefer the most recently used holder, so that surplus ones expire.
    const at = this.#free.findLastIndex(({ madeAt }) => madeAt > changed)
    const holder = at < 0 ? undefined : this.#free.splice(at, 1)[0]
    if (!holder || (await hasNetwork(docker, holder.id))) return holder
    await remove(docker, holder.id).catch(() => this.#known.delete(holder.id))
    // The others may be broken too, and would keep `fill` from creating a new one.
    return this.take(docker)
  }

  joined(container: string, holder: Holder): void {
    this.#joined.set(container, holder)
  }

  /** Releases the holder of a container that has exited. */
  left(container: string): void {
    const holder = this.#joined.get(container)
    this.#joined.delete(container)
    if (holder) this.#giveBack(holder)
  }

  /** Releases a holder whose container was not created. If that is uncertain, `see` decides later. */
  notJoined(holder: Holder, certain: boolean): void {
    if (certain) this.#giveBack(holder)
    else this.#known.delete(holder.id)
  }

  /** Creates a holder if none is free. Never throws, because a container can also get its own namespace. */
  fill(docker: Docker, network: string, gateway: string | undefined): Promise<void> {
    if (this.#free.length) return Promise.resolve()
    this.#making ??= this.#make(docker, network, gateway)
      .catch(() => undefined)
      .finally(() => (this.#making = undefined))
    return this.#making
  }

  /** Adopts the holders that an earlier agent left, and removes expired ones. */
  async see(docker: Docker, all: readonly Listed[]): Promise<void> {
    if (this.#making) return
    const modes = new Set(all.map(({ HostConfig }) => HostConfig.NetworkMode))
    for (const { Id: id, ImageID, Created, State, Labels } of all.filter(isHolder)) {
      if (this.#known.has(id) || modes.has(joining(id))) continue
      this.#known.add(id)
      const isUsable =
        State === 'running' &&
        Labels[holderLabel] === holderVersion &&
        ImageID === (await loadIdleImage(docker))
      if (isUsable) this.#giveBack({ id, madeAt: Created * 1000, freeSince: Date.now() })
      else await remove(docker, id)
    }
    const old = this.#free.filter(({ freeSince }) => freeSince < Date.now() - keepMs)
    await this.#giveUp(docker, old.length === this.#free.length ? old.slice(1) : old)
  }

  /** Removes the free holders after a failed start, because they may have been stopped or removed from outside. */
  async forget(docker: Docker): Promise<void> {
    await this.#giveUp(docker, [...this.#free])
  }

  /** Removes all holders that are not in use. */
  async close(docker: Docker): Promise<void> {
    await this.#making
    const label = labelFilter(this.#owner)
    const all = await docker.listContainers({ all: true, filters: { label } })
    const used = new Set(
      all.flatMap(({ State, HostConfig }) => (State === 'running' ? HostConfig.NetworkMode : [])),
    )
    for (const { Id } of all.filter(isHolder)) if (!used.has(joining(Id))) await remove(docker, Id)
  }

  #giveBack(holder: Holder): void {
    holder.freeSince = Date.now()
    this.#free.push(holder)
  }

  async #giveUp(docker: Docker, holders: readonly Holder[]): Promise<void> {
    for (const holder of holders) this.#free.splice(this.#free.indexOf(holder), 1)
    for (const { id } of holders) await remove(docker, id)
  }

  async #make(docker: Docker, network: string, gateway: string | undefined): Promise<void> {
    const image = await loadIdleImage(docker)
    if (!image) return
    const container = await docker.createContainer(holderSpec(this.#owner, network, gateway, image))
    this.#known.add(container.id)
    const madeAt = Date.now()
    try {
      await container.start()
    } catch (error) {
      await remove(docker, container.id)
      throw error
    }
    this.#giveBack({ id: container.id, madeAt, freeSince: madeAt })
  }
}

/** Returns the network mode that joins the namespace of a holder container. */
export const joining = (holder: string): string => `container:${holder}`

/** Containers inherit their image's labels, so a task can carry the holder's label. It cannot remove the task label. */
export const isHolder = ({ Labels }: Pick<Listed, 'Labels'>): boolean =>
  holderLabel in Labels && !(labels.task in Labels)

/** An admin may have stopped, removed or disconnected a holder. In the last case, a task would start without a network. */
async function hasNetwork(docker: Docker, id: string): Promise<boolean> {
  const info = await docker
    .getContainer(id)
    .inspect()
    .catch(() => undefined)
  return !!info?.State.Running && Object.values(info.NetworkSettings.Networks).some((one) => one.IPAddress)
}

const holderSpec = (
  owner: Owner,
  network: string,
  gateway: string | undefined,
  image: string,
): Docker.ContainerCreateOptions => ({
  name: `sdc-network-${randomBytes(5).toString('hex')}`,
  Image: image,
  Entrypoint: [idleProgram],
  User: '65534:65534',
  // The idle program is PID 1, so it ignores other signals.
  StopSignal: 'SIGKILL',
  Labels: { [labels.cluster]: owner.cluster, [labels.node]: owner.node, [holderLabel]: holderVersion },
  HostConfig: {
    NetworkMode: network,
    Sysctls: lowPortsClosed,
    ExtraHosts: hostNames({ network: 'bridge', gateway }),
    ...helperLimits,
  },
})

async function remove(docker: Docker, id: string): Promise<void> {
  await docker
    .getContainer(id)
    .remove({ force: true, v: true })
    .catch((error: unknown) => {
      // 409: it is being removed already.
      if (statusOf(error) !== 409) gone(error)
    })
}
