import { z } from 'zod'
import type { Action } from './permission.ts'
import type { ProblemCode } from './problem.ts'

/** Who may call a route: actors with a permission, anyone, or the holder of a join token. */
export type Access = Action | 'public' | 'join token'

export interface Route {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Below /api/v2, parameters in braces; `{path*}` takes the rest of the path. */
  readonly path: string
  readonly summary: string
  readonly access: Access
  readonly query?: z.ZodObject
  readonly body?: z.ZodType
  /** `bytes`: the request body is a file, streamed. */
  readonly upload?: 'bytes'
  /** The success status. 302 redirects a browser. */
  readonly status: 200 | 201 | 204 | 302
  readonly reply?: z.ZodType
  /** Set if the response is a stream: server-sent events of type `reply`, or a file. */
  readonly stream?: 'events' | 'bytes'
  /** Problems besides those every route may answer (`invalid_request`, `unauthenticated`, `forbidden`, `internal`, `no_leader`, `limit_exceeded`). */
  readonly problems: readonly ProblemCode[]
  /** POSTs that may be repeated safely with an Idempotency-Key header. */
  readonly idempotent?: boolean
}

/** The paging parameters of every list. */
export const page = {
  page_size: z.coerce.number().int().min(1).max(1000).default(100),
  page_token: z.string().max(500).optional(),
}
/**
 * `strong` reads include every acknowledged write. `local` reads use this agent's state, and report how stale it may
 * be.
 */
export const consistency = { consistency: z.enum(['strong', 'local']).default('strong') }
/** A query parameter that is off unless it is 1 or true. */
export const flag = z
  .enum(['0', '1', 'false', 'true'])
  .default('0')
  .transform((v) => v === '1' || v === 'true')
/** The fields that a page has besides its items. */
export const pageFields = { next_page_token: z.string().nullable(), resource_version: z.int() }
/** A page of a list. */
export const pageOf = <T extends z.ZodType>(item: T) => z.object({ items: z.array(item), ...pageFields })
