import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../contract/api/client.ts'
import type { Event, Experiment } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { retryDelay } from '../../contract/api/retry-delay.ts'
import { isFinal } from '../../contract/workload/states.ts'

/**
 * Yields each event after a resource version once, across failovers. Lists events to catch up if the watch
 * expires.
 */
export async function* watchEvents(client: Client, from: number, seen: Set<string>): AsyncGenerator<Event> {
  let version = from
  for (let pauses = 0; ;) {
    try {
      const query = { resource_version: version, kinds: 'event' }
      for await (const { id, data } of client.events('watch', { query })) {
        pauses = 0
        if (id !== undefined && /^\d+$/.test(id)) version = Number(id)
        if (data.kind !== 'event' || seen.has(data.object.id)) continue
        seen.add(data.object.id)
        yield data.object
      }
    } catch (error) {
      if (error instanceof ProblemError && error.code === 'watch_expired') {
        const page = await client.call('events.list', { query: { page_size: 1000 } })
        version = page.resource_version
        for (const event of page.items.toReversed().filter((e) => !seen.has(e.id))) {
          seen.add(event.id)
          yield event
        }
      } else if (error instanceof ProblemError) throw error
    }
    await sleep(retryDelay(pauses++, { first: 100, longest: 2000 }))
  }
}

/** Polls an experiment until it has finished or `isDone` holds, and passes every result to `onPoll`. It polls at once
 * when `hint` settles. */
export async function pollExperiment(
  client: Client,
  id: string,
  onPoll: (experiment: Experiment) => void,
  signal: AbortSignal,
  {
    isDone = () => false,
    hint,
  }: { isDone?: ((experiment: Experiment) => boolean) | undefined; hint?: Promise<unknown> | undefined } = {},
): Promise<Experiment> {
  let woken = new AbortController()
  if (hint) void Promise.allSettled([hint]).then(() => woken.abort())
  for (let polls = 0; ; polls++) {
    const now = await client.call('experiments.get', { params: { experiment: id }, signal })
    onPoll(now)
    if (isFinal(now.state) || isDone(now)) return now
    const ms = retryDelay(polls, { first: 200, longest: 1000, factor: 1.5 })
    await sleep(ms, undefined, { signal: AbortSignal.any([signal, woken.signal]) }).catch(() => {
      signal.throwIfAborted()
      woken = new AbortController()
    })
  }
}
