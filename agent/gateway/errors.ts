import type { ServerResponse } from 'node:http'
import { ownHeaders } from './headers.ts'

/** A response that the gateway gives instead of a replica. */
export class GatewayError extends Error {
  readonly status: number
  readonly code: string
  /** In seconds. */
  readonly retryAfter: number | undefined

  constructor(status: number, code: string, message: string, retryAfter?: number) {
    super(message)
    this.status = status
    this.code = code
    this.retryAfter = retryAfter
  }
}

/** A GatewayError as plain data, which can pass between threads. */
export type Refusal = Pick<GatewayError, 'status' | 'code' | 'message' | 'retryAfter'>

export const refusalOf = ({ status, code, message, retryAfter }: Refusal): Refusal => ({
  status,
  code,
  message,
  retryAfter,
})

/** OpenAI's `type` and MLflow's `error_code` for each status. */
const names: Readonly<Record<number, readonly [string, string]>> = {
  401: ['authentication_error', 'UNAUTHENTICATED'],
  403: ['permission_error', 'PERMISSION_DENIED'],
  404: ['invalid_request_error', 'RESOURCE_DOES_NOT_EXIST'],
  429: ['rate_limit_error', 'REQUEST_LIMIT_EXCEEDED'],
  500: ['server_error', 'INTERNAL_ERROR'],
  502: ['server_error', 'INTERNAL_ERROR'],
  503: ['server_error', 'TEMPORARILY_UNAVAILABLE'],
}

/** Only the path decides the format, so that an error reveals nothing about a private endpoint. */
export function sendError(response: ServerResponse, path: string, error: Refusal): void {
  const { status, code, message, retryAfter } = error
  const [type, error_code] = names[status] ?? ['invalid_request_error', 'BAD_REQUEST']
  if (retryAfter !== undefined) response.setHeader('retry-after', retryAfter)
  if (status === 401) response.setHeader('www-authenticate', 'Bearer')
  if (/^\/invocations\b/.test(path)) sendJson(response, status, { error_code, message })
  else if (/^\/v2\b/.test(path)) sendJson(response, status, { error: message })
  else if (/^\/v1\/messages\b/.test(path))
    sendJson(response, status, { type: 'error', error: { message, type, code } })
  else sendJson(response, status, { error: { message, type, param: null, code } })
}

export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  const bytes = Buffer.from(JSON.stringify(body))
  const content = ['content-type', 'application/json', 'content-length', String(bytes.length)]
  response.writeHead(status, [...ownHeaders, ...content]).end(bytes)
}
