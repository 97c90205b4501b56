import { createParser, type EventSourceMessage } from 'eventsource-parser'
import type { z } from 'zod'
import { isProblem, ProblemError } from './problem.ts'
import type { Route } from './route.ts'
import { type RouteId, type Routes, routes } from './routes.ts'

/** The fields of a route that the client reads. The bundled CLI has no others. */
export type ClientRoute = Pick<Route, 'method' | 'path' | 'stream'>

type In<T> = T extends z.ZodType ? z.input<T> : never
type Out<T> = T extends z.ZodType ? z.output<T> : undefined
type ParamNames<P extends string> = P extends `${string}{${infer Name}}${infer Rest}`
  ? (Name extends `${infer Bare}*` ? Bare : Name) | ParamNames<Rest>
  : never

/** The input of a call: path parameters, query and body, typed by the route table. */
export type CallInput<K extends RouteId> = ([ParamNames<Routes[K]['path']>] extends [never]
  ? { params?: undefined }
  : { params: Record<ParamNames<Routes[K]['path']>, string> }) &
  (Routes[K] extends { body: infer B } ? { body: In<B> } : { body?: undefined }) &
  (Routes[K] extends { query: infer Q } ? { query?: In<Q> } : { query?: undefined }) & {
    headers?: Record<string, string>
    signal?: AbortSignal
  }

/** The JSON response of a call. */
export type CallOutput<K extends RouteId> = Routes[K] extends { reply: infer R } ? Out<R> : undefined

/**
 * Sends a request to the cluster. `path` starts with `/api/v2`. Throws ProblemError `no_leader` if no agent responds.
 */
export type Send = (path: string, init: RequestInit) => Promise<Response>

export interface ServerEvent<T> {
  readonly id: string | undefined
  readonly data: T
}

export interface Client {
  /** Sends a request and returns its JSON response. Throws ProblemError. */
  call<K extends RouteId>(id: K, input: CallInput<K>): Promise<CallOutput<K>>
  /** Server-sent events of a `stream: 'events'` route, until the server ends them or `signal` aborts. */
  events<K extends RouteId>(id: K, input: CallInput<K>): AsyncGenerator<ServerEvent<CallOutput<K>>>
  /** The raw response of a `stream: 'bytes'` route, or of an upload. */
  raw<K extends RouteId>(
    id: K,
    input: Omit<CallInput<K>, 'body'> & { body?: CallInput<K>['body'] },
    body?: NonNullable<RequestInit['body']>,
  ): Promise<Response>
}

/** A typed client over any `fetch`: the console, the CLI and the desktop app share it. */
export function createClient(send: Send): Client {
  async function raw(
    id: RouteId,
    input: AnyInput,
    body?: NonNullable<RequestInit['body']>,
  ): Promise<Response> {
    const route: ClientRoute = routes[id]
    const headers: Record<string, string> = { accept: acceptOf(route), ...input.headers }
    if (body !== undefined) headers['content-type'] ??= 'application/octet-stream'
    else if (input.body !== undefined) headers['content-type'] = 'application/json'
    const response = await send(urlOf(route, input), {
      method: route.method,
      headers,
      ...(body !== undefined
        ? { body, duplex: 'half' }
        : input.body !== undefined
          ? { body: JSON.stringify(input.body) }
          : {}),
      ...(input.signal ? { signal: input.signal } : {}),
    })
    if (!response.ok) throw await problemOf(response)
    return response
  }
  return {
    raw: raw as Client['raw'],
    call: (async (id: RouteId, input: AnyInput) => {
      const response = await raw(id, input)
      return response.status === 204 ? undefined : await response.json()
    }) as Client['call'],
    events: async function* (id: RouteId, input: AnyInput) {
      const response = await raw(id, input)
      if (response.body) yield* parseEvents(response.body)
    } as Client['events'],
  }
}

interface AnyInput {
  params?: Record<string, string> | undefined
  query?: Record<string, unknown> | undefined
  body?: unknown
  headers?: Record<string, string>
  signal?: AbortSignal
}

/** Returns the URL of a route, with its parameters and query filled in. */
export function urlOf(route: ClientRoute, input: Pick<AnyInput, 'params' | 'query'>): string {
  const path = route.path.replaceAll(/\{(\w+)(\*?)\}/g, (_, name: string, rest: string) => {
    const value = input.params?.[name] ?? ''
    return rest ? value.split('/').map(encodeURIComponent).join('/') : encodeURIComponent(value)
  })
  const query = new URLSearchParams()
  for (const [key, value] of Object.entries(input.query ?? {}))
    if (value !== undefined && value !== null)
      query.set(key, typeof value === 'string' ? value : JSON.stringify(value))
  return `/api/v2${path}${query.size ? `?${query.toString()}` : ''}`
}

const acceptOf = (route: ClientRoute) =>
  route.stream === 'events' ? 'text/event-stream' : route.stream === 'bytes' ? '*/*' : 'application/json'

/** Returns the ProblemError of a failed response. Other error bodies, such as a proxy's page, become `internal`. */
export async function problemOf(response: Response): Promise<ProblemError> {
  const body: unknown = await response.json().catch(() => undefined)
  if (!isProblem(body)) return new ProblemError('internal', `Unexpected response: HTTP ${response.status}.`)
  const { code, title, detail, hint, errors } = body
  return new ProblemError(code, detail ?? title, { hint, ...(errors ? { errors } : {}) })
}

/** Reads a stream of server-sent events with JSON data. Throws a ProblemError when a `problem` event arrives. */
export async function* parseEvents<T>(body: ReadableStream<Uint8Array>): AsyncGenerator<ServerEvent<T>> {
  const decoder = new TextDecoder()
  const reader = body.getReader()
  const parsed: EventSourceMessage[] = []
  const parser = createParser({ onEvent: (event) => parsed.push(event) })
  // An event without an id keeps the previous one, so that a client can resume from it.
  let lastId: string | undefined
  try {
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      parser.feed(decoder.decode(chunk.value, { stream: true }))
      for (const { id, event, data } of parsed.splice(0)) {
        const payload: unknown = JSON.parse(data)
        if (event === 'problem') throw await problemOf(Response.json(payload))
        lastId = id ?? lastId
        yield { id: lastId, data: payload as T }
      }
    }
  } finally {
    await reader.cancel().catch(() => undefined)
  }
}
