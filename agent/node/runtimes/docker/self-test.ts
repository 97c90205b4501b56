// Tests whether the engine can run tasks. The test container needs what a task needs, but no image from outside.
import { readFile } from 'node:fs/promises'
import type Docker from 'dockerode'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { Bind } from '../../attempt/runtime.ts'
import { within } from '../../host/deadline.ts'
import { type DockerEngine, type EngineFacts, gone, messageOf } from '../../host/docker-engine.ts'
import type { TaskFirewall } from '../../host/firewall/firewall.ts'
import { helperLimits } from './helper-limits.ts'
import { idleImage, idleProgram } from './idle-image.ts'
import type { Owner } from './owner.ts'
import { sandboxImageId } from './sandbox.ts'
import { hostNames, labels } from './spec.ts'

/** A task can inherit this label from its image. */
const label = 'submarine.self-test'
/** Docker's default before version 29. With the 2^30 of some hosts, programs that close every descriptor hang. */
const maxOpenFiles = 1024 ** 2

export interface SelfTestOptions {
  readonly engine: DockerEngine
  readonly owner: Owner
  /** Mounted in every container. */
  readonly binds?: readonly Bind[]
  readonly firewall: Pick<TaskFirewall, 'enforce' | 'dockerFault'>
  /** Returns the name of the tasks' network, or `host`. Creates the network if it is missing. */
  readonly network: (docker: Docker, facts: EngineFacts) => Promise<string>
  /** Called after a failure, because the network may have been removed. */
  readonly forgetNetwork: () => void
}

/** Facts about the engine, read from a running test container. */
interface Findings {
  /** Whether the engine's PIDs are those of this host. */
  readonly seesProcesses: boolean
  /** The highest limit of open files that the engine can grant, if that is known. */
  readonly openFiles?: number
}

/** Each test resolves to the cause of its failure with the remedy, or to null. None throws. */
export class SelfTest {
  /** Set once a test container has started. */
  found: Findings | undefined
  readonly #options: SelfTestOptions
  #running: Promise<Message | null> | undefined

  constructor(options: SelfTestOptions) {
    this.#options = options
  }

  /** Looks for faults without starting a container. */
  async quick(): Promise<Message | null> {
    return (await this.#askEngine()) ?? this.#options.firewall.dockerFault
  }

  /** Like `quick`, and also starts a container. */
  full(): Promise<Message | null> {
    return (this.#running ??= this.#full().finally(() => (this.#running = undefined)))
  }

  async #askEngine(): Promise<Message | null> {
    try {
      // Unlike a ping, this also needs containerd if that stores the images.
      const image = (await this.#options.engine.client()).getImage(idleImage)
      await within(10_000, image.inspect().catch(gone), 'the Docker Engine')
      return null
    } catch (error) {
      return message('health.no_engine', { cause: causeOf(error) })
    }
  }

  async #full(): Promise<Message | null> {
    const { engine, firewall } = this.#options
    const fault = await this.#askEngine()
    if (fault) return fault
    let step: 'health.network' | 'health.container' = 'health.network'
    const test = async () => {
      const docker = await engine.client()
      const facts = await engine.facts()
      const network = await this.#options.network(docker, facts)
      step = 'health.container'
      this.found = await this.#runContainer(docker, network, facts)
      await firewall.enforce()
    }
    try {
      await within(60_000, test(), 'the Docker Engine')
      return firewall.dockerFault
    } catch (error) {
      this.#options.forgetNetwork()
      // Without its chains, Docker cannot create a network.
      const lacksChains = causeOf(error).includes('No chain/target/match')
      return lacksChains ? message('health.docker_rules') : message(step, { cause: causeOf(error) })
    }
  }

  async #runContainer(docker: Docker, network: string, { gateway }: EngineFacts): Promise<Findings> {
    const { owner, binds = [] } = this.#options
    const whose = `${owner.cluster}/${owner.node}`
    // An agent that was killed may have left one.
    const left = await docker.listContainers({ all: true, filters: { label: [`${label}=${whose}`] } })
    for (const { Id, Labels } of left) if (!(labels.task in Labels)) await discard(docker.getContainer(Id))
    const container = await docker.createContainer({
      Image: await sandboxImageId(docker),
      Entrypoint: [idleProgram],
      User: '65534:65534',
      Labels: { [label]: whose },
      HostConfig: {
        ...helperLimits,
        Init: true,
        NetworkMode: network,
        ExtraHosts: hostNames({ network: network === 'host' ? 'host' : 'bridge', gateway }),
        Binds: binds.map(({ source, target }) => `${source}:${target}:ro`),
      },
    })
    try {
      await container.start()
      return await examine(container)
    } finally {
      await discard(container)
    }
  }
}

const causeOf = (error: unknown) => messageOf(error).trim().slice(0, 400)

/** A removal can wait for other tasks' writes to reach the disk, which says nothing about the engine. */
const discard = (container: Docker.Container) =>
  within(2000, container.remove({ force: true }), 'the Docker Engine').catch(() => undefined)

/** A container cannot start with a higher limit than the engine's, unless the engine may raise limits. See proc(5). */
async function examine(container: Docker.Container): Promise<Findings> {
  const { Pid } = (await container.inspect()).State
  const read = (file: string) => readFile(`/proc/${Pid}/${file}`, 'latin1').catch(() => '')
  if (!(await read('cgroup')).includes(container.id)) return { seesProcesses: false }
  const hard = Number(/^Max open files +\S+ +(\d+)/m.exec(await read('limits'))?.[1])
  return { seesProcesses: true, ...(hard && { openFiles: Math.min(hard, maxOpenFiles) }) }
}
