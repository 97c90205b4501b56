// Proves that this node can suspend tasks, once for each version of the driver.
import { setTimeout as delay } from 'node:timers/promises'
import type Docker from 'dockerode'
import type { Logger } from 'pino'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import { occupantsOf } from '../../state/scheduling/allocations.ts'
import { isSuspendable, suspensionOn } from '../../state/tasks/suspended.ts'
import type { GpuUse } from '../attempt/context.ts'
import { moveGpuState, startHelper } from '../runtimes/docker/gpu-state.ts'
import { unlessAborted } from '../../store/peer-io.ts'

export interface SuspendTestOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'propose'>
  readonly log: Pick<Logger, 'info' | 'warn'>
  /** Takes a new reading of a GPU. */
  readonly readGpu: (uuid: string) => Promise<GpuUse | undefined>
  /** Starts an idle container that has a GPU, the tools and Node.js. */
  readonly startContainer: (uuid: string) => Promise<Docker.Container>
}

export class SuspendTest {
  readonly #options: SuspendTestOptions
  /** The driver that this process has tested. A failure is tested again after a restart, which may follow a repair. */
  #tested: string | undefined
  #running:
    { readonly uuid: string; readonly cancel: AbortController; readonly done: Promise<void> } | undefined

  constructor(options: SuspendTestOptions) {
    this.#options = options
  }

  /** Starts the test if it is due, and a GPU is free. */
  check(gpuUse: (uuid: string) => GpuUse | undefined): void {
    const { cluster, log } = this.#options
    const state = cluster.state()
    const node = state.nodes.get(cluster.self.node)
    const code = node && suspensionOn(state, node)?.code
    if (!node || this.#running || (code !== 'untested' && code !== 'failed') || !supportsLevel(state, 5))
      return
    const held = new Set(occupantsOf(state, node.id).flatMap(({ gpus }) => gpus))
    const { uuid, driver } =
      node.inventory?.gpus
        .filter((gpu) => isSuspendable(gpu) && !gpu.fault && node.gpus.includes(gpu.uuid))
        .find((gpu) => !held.has(gpu.uuid) && hasNoProcess(gpuUse(gpu.uuid))) ?? {}
    if (!uuid || !driver || driver === this.#tested) return
    const cancel = new AbortController()
    const done = this.#run(uuid, driver, cancel.signal)
      .catch((err: unknown) => void (cancel.signal.aborted || log.warn({ err }, 'failed to test suspension')))
      .finally(() => (this.#running = undefined))
    this.#running = { uuid, cancel, done }
  }

  /** Ends the test if it is on one of these GPUs, or without them on any. Resolves when its container is gone. */
  async cancel(gpus?: readonly string[]): Promise<void> {
    const running = this.#running
    if (!running || (gpus && !gpus.includes(running.uuid))) return
    running.cancel.abort()
    await running.done
  }

  async #run(uuid: string, driver: string, signal: AbortSignal): Promise<void> {
    const { cluster, log } = this.#options
    const failure = await this.#inContainer(uuid, signal).then(
      () => null,
      (error: Error) => error,
    )
    signal.throwIfAborted()
    // A connection error says nothing about the driver.
    if (failure && 'syscall' in failure) throw failure
    const { node } = cluster.self
    const result = { driver, failure: failure && failure.message.slice(0, 300) }
    log.info(result, 'tested suspension')
    await cluster.propose({ type: 'node.suspend_test', node, ...result }, { kind: 'node', node })
    this.#tested = driver
  }

  async #inContainer(uuid: string, signal: AbortSignal): Promise<void> {
    const container = await this.#options.startContainer(uuid)
    try {
      await unlessAborted(this.#steps(container, uuid), signal)
    } finally {
      await container.remove({ force: true })
    }
  }

  /** Takes the steps of a real suspension. */
  async #steps(container: Docker.Container, uuid: string): Promise<void> {
    const isFree = async () => hasNoProcess(await this.#options.readGpu(uuid))
    using holder = await startHelper(container, ['test'])
    const move = { pids: [await holder.next()], bytes: 0 }
    if (await isFree()) throw new Error('nvidia-smi does not list the processes of containers')
    await moveGpuState(container, { ...move, step: 'save' })
    await container.pause()
    if (!(await isFree()) && !(await delay(1000).then(isFree)))
      throw new Error('the GPU was still in use after the save')
    await container.unpause()
    await moveGpuState(container, { ...move, step: 'restore' })
    holder.endInput()
    await holder.next()
  }
}

const hasNoProcess = (use: GpuUse | undefined) => !!use?.processes?.every(({ kind }) => kind !== 'compute')
