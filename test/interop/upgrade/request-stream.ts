import { setTimeout as delay } from 'node:timers/promises'
import { Agent, fetch } from 'undici'

export interface StreamResult {
  /** How often each reply came, as its status and body. */
  readonly replies: Record<string, number>
  /** The number of connections that were refused or lost. */
  readonly retries: number
  readonly slowestMs: number
}

/**
 * Sends a request five times a second. If a connection fails, the request goes to the next URL, because a gateway
 * can drop connections while its agent restarts. The returned function ends the stream.
 */
export function streamRequests(
  urls: readonly string[],
  key: string,
  body: string,
): () => Promise<StreamResult> {
  const dispatcher = new Agent({ connect: { rejectUnauthorized: false } })
  const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' }
  const result = { replies: {} as Record<string, number>, retries: 0, slowestMs: 0 }
  let isRunning = true

  async function send(first: number): Promise<string> {
    for (const url of [...urls.slice(first), ...urls.slice(0, first)])
      try {
        const response = await fetch(url, { method: 'POST', headers, body, dispatcher })
        return `${response.status} ${(await response.text()).replaceAll(/\s/g, '')}`
      } catch {
        result.retries++
      }
    return 'no gateway answered'
  }

  const stream = (async () => {
    for (let turn = 0; isRunning; turn++) {
      const start = performance.now()
      const reply = await send(turn % urls.length)
      result.replies[reply] = (result.replies[reply] ?? 0) + 1
      result.slowestMs = Math.max(result.slowestMs, Math.round(performance.now() - start))
      await delay(200)
    }
    await dispatcher.destroy()
  })()
  return async () => {
    isRunning = false
    await stream
    return result
  }
}
