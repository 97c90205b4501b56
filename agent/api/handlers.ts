import type { FastifyReply, FastifyRequest } from 'fastify'
import type { z } from 'zod'
import type { Actor, RouteId, Routes } from '../../contract/index.ts'
import type { EventReply } from '../http/events.ts'
import type { FileReply } from '../http/files.ts'
import type { Credential } from '../http/login-cookie.ts'

type ParamNames<P extends string> = P extends `${string}{${infer Name}}${infer Rest}`
  ? (Name extends `${infer Bare}*` ? Bare : Name) | ParamNames<Rest>
  : never
type Out<T> = T extends z.ZodType ? z.output<T> : never

/** A handler's input: the actor, and the request as validated by the route table. */
export interface Call<K extends RouteId> {
  readonly actor: Actor
  readonly credential: Credential | undefined
  readonly params: Readonly<Record<ParamNames<Routes[K]['path']>, string>>
  readonly query: Routes[K] extends { query: infer Q } ? Out<Q> : unknown
  /** A spec is passed on unvalidated, because `parseSpec` also accepts the design document's syntax. */
  readonly body: K extends 'experiments.create'
    ? unknown
    : Routes[K] extends { body: infer B }
      ? Out<B>
      : unknown
  readonly idempotencyKey: string | undefined
  readonly encrypted: boolean
  /** Aborts when the client leaves. */
  readonly signal: AbortSignal
  readonly request: FastifyRequest
  readonly reply: FastifyReply
}

type Answer<K extends RouteId> = Routes[K] extends { stream: 'events' }
  ? EventReply
  : Routes[K] extends { stream: 'bytes' }
    ? FileReply
    : Routes[K] extends { reply: infer R }
      ? Out<R>
      : void

export type Handlers = { [K in RouteId]: (call: Call<K>) => Answer<K> | Promise<Answer<K>> }
