import type { Readable } from 'node:stream'
import type Docker from 'dockerode'

/**
 * Resolves when the kernel has killed a process of the container for lack of memory. Throws if the engine's event
 * stream ends first. Engines before 24 show the kill in the container's state only after it has exited.
 */
export async function untilOom(docker: Docker, container: string, abortSignal: AbortSignal): Promise<void> {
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
