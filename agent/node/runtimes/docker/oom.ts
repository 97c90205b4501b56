import type { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type Docker from 'dockerode'
import { KernelMessages } from '../../host/kernel-messages.ts'
import type { Exit } from '../../attempt/runtime.ts'

const pollMs = 1000
/** A kill without a report is attributed to a container that got SIGKILL within this many ms. */
const nearMs = 3000
const mostContainers = 10_000

/**
 * Recognizes out-of-memory (OOM) kills. On cgroup v2, the engine misses those after which the cgroup vanishes at once
 * (containerd issue 8893), so the kernel log is read too.
 */
export class OomKills {
  readonly #kernel: Pick<KernelMessages, 'newLines' | 'close'>
  /** The IDs of the containers that the kernel has named, oldest first. */
  readonly #containers = new Set<string>()
  /** The kernel reports the cgroup of at most ten kills in five seconds. These are the times of others, in ms. */
  #unreported: number[] = []
  #hasReport = false
  #readAt = 0

  constructor(kernel: Pick<KernelMessages, 'newLines' | 'close'> = new KernelMessages()) {
    this.#kernel = kernel
  }

  /** Resolves when a process of a running container has been killed. Throws if the engine's event stream ends first. */
  async until(docker: Docker, container: string, signal: AbortSignal): Promise<void> {
    const over = new AbortController()
    const either = AbortSignal.any([signal, over.signal])
    const logged = async () => {
      while (!this.#read().has(container)) await delay(pollMs, undefined, { signal: either })
    }
    await Promise.race([untilEvent(docker, container, either), logged()]).finally(() => over.abort())
  }

  /** Returns the exit of a container, with `oomKilled` corrected. */
  explain(container: string, exit: Exit): Exit {
    const isNamed = this.#read().has(container)
    const isNear = (at: number) => Math.abs(at - Date.parse(exit.finishedAt)) < nearMs
    const wasInBurst = exit.exitCode === 137 && !exit.failure && this.#unreported.some(isNear)
    return isNamed || wasInBurst ? { ...exit, oomKilled: true } : exit
  }

  close(): void {
    this.#kernel.close()
  }

  #read(): ReadonlySet<string> {
    // The log's own clock drifts, so the time of a line is known only if the last read was recent.
    const before = this.#readAt
    const now = (this.#readAt = Date.now())
    for (const line of this.#kernel.newLines())
      if (line.startsWith('oom-kill:constraint=')) {
        this.#hasReport = true
        const container = /,task_memcg=[^,]*?([0-9a-f]{64})/.exec(line)?.[1]
        if (container) this.#containers.add(container)
      } else if (/^(Memory cgroup o|O)ut of memory: Killed process/.test(line)) {
        if (!this.#hasReport && now - before < nearMs)
          this.#unreported = [...this.#unreported.slice(-999), now]
        this.#hasReport = false
      }
    for (const oldest of this.#containers) {
      if (this.#containers.size <= mostContainers) break
      this.#containers.delete(oldest)
    }
    return this.#containers
  }
}

/** Engines before 24 show a kill in the container's state only after it has exited. */
async function untilEvent(docker: Docker, container: string, abortSignal: AbortSignal): Promise<void> {
  const filters = { type: ['container' as const], container: [container], event: ['oom'] }
  // `since` replays the engine's recent events, such as those that occurred while the agent was down.
  const events = (await docker.getEvents({ since: 1, filters, abortSignal })) as Readable
  events.on('error', () => undefined)
  try {
    if ((await docker.getContainer(container).inspect({ abortSignal })).State.OOMKilled) return
    for await (const _ of events) return
  } finally {
    events.destroy()
  }
  throw new Error('the event stream of the Docker Engine has ended')
}
