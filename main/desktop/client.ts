import { type Client, createClient } from '../../contract/api/client.ts'
import type { Upstream } from './upstream.ts'

/** Returns an API client for the app's own requests. Requests time out after 10 s unless they have a signal. */
export const clientOf = (upstream: Upstream, token?: string): Client =>
  createClient(async (path, init) => {
    const headers = {
      ...(init.headers as Record<string, string>),
      'accept-encoding': 'identity',
      ...(token ? { authorization: `Bearer ${token}` } : {}),
    }
    const bytes = typeof init.body === 'string' ? Buffer.from(init.body) : undefined
    const signal = init.signal ?? AbortSignal.timeout(10_000)
    const answer = await upstream.send({
      method: init.method ?? 'GET',
      path,
      headers,
      body: { kind: 'whole', bytes },
      signal,
    })
    return new Response(ReadableStream.from(answer.body), { status: answer.status })
  })
