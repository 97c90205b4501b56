import type { FastifyReply, FastifyRequest } from 'fastify'
import type { Readable } from 'node:stream'
import type { z } from 'zod'
import type { Actor, RouteId, Routes } from '../../contract/index.ts'
import type { Download } from './tree-files.ts'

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

export interface Credential {
  readonly token: string
  readonly from: 'bearer' | 'cookie'
}

export interface SentEvent {
  readonly id?: string
  readonly data: unknown
}

/** A handler result that is sent as an event stream. */
export interface EventReply {
  readonly events: AsyncIterable<SentEvent>
  /** If set, events are sent as plain text lines instead. */
  readonly asText?: (data: unknown) => string
  /** Whether to wait for the first event before responding, so that an early failure gets its own HTTP status. */
  readonly waitForFirst: boolean
}

/** A handler result that is sent as a file. */
export interface FileReply {
  readonly name: string
  readonly type: string
  /** The size in bytes. If it is unknown, range requests get the whole file. */
  readonly bytes?: number
  /** A strong ETag: the SHA-256 of the content. */
  readonly etag?: string
  /** Set if the ETag only names a version, because the digest is not known before the content is sent. */
  readonly lacksDigest?: true
  readonly attachment: boolean
  /** Opens the file, or an inclusive byte range of it. */
  open(range?: ByteRange): Promise<Readable>
}

export interface ByteRange {
  readonly start: number
  readonly end: number
}

/** Files from tasks are always attachments, so that they cannot run in the console's origin. */
export const inert = { type: 'application/octet-stream', attachment: true }

export const attachment = (download: Download): FileReply => ({ ...download, ...inert })
