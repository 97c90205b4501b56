import type { IncomingMessage } from 'node:http'
import { portForwardProtocol } from '../../contract/api/port-forward.ts'

/** Every response has these. The policy keeps a browser from running it as a page. */
export const ownHeaders = Object.entries({
  'content-security-policy': "sandbox; default-src 'none'",
  'x-content-type-options': 'nosniff',
  'x-accel-buffering': 'no',
  'access-control-allow-origin': '*',
  'access-control-expose-headers': '*',
}).flat()

const anyOf = (names: string) =>
  new RegExp(`^(${names.trim().replaceAll(/\s+/g, '|').replaceAll('-', '[-_]')})$`)

/** RFC 9110, section 7.6.1, and the gateway's own headers. */
const hopByHop = 'connection keep-alive proxy-.* te trailer transfer-encoding upgrade submarine-.*'

/** WSGI servers treat `_` like `-`, so both spellings are removed. */
const notForReplica = anyOf(`${hopByHop} authorization x-api-key cookie forwarded x-forwarded-.* x-real-ip
  accept-encoding content-length expect`)

/** A browser applies these to the whole host, which also serves the console, or they would override `ownHeaders`. */
const notForClient = anyOf(`${hopByHop} set-cookie2? clear-site-data strict-transport-security alt-svc
  service-worker-allowed nel report-to reporting-endpoints accept-ch critical-ch public-key-pins.* expect-ct
  content-security-policy.* x-content-type-options x-accel-.* access-control-.* cross-origin-.* origin-agent-cluster`)

function without(dropped: RegExp, { rawHeaders, headers }: IncomingMessage): string[] {
  const ofConnection = new Set(headers.connection?.toLowerCase().match(/[^\s,]+/g))
  const passed: string[] = []
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] as string
    const lower = name.toLowerCase()
    if (!dropped.test(lower) && !ofConnection.has(lower)) passed.push(name, rawHeaders[at + 1] as string)
  }
  return passed
}

/** Returns the client's headers that a replica may see, as alternating names and values. */
export const headersForReplica = (request: IncomingMessage) => without(notForReplica, request)

export function headersForClient(answer: IncomingMessage, revision: number): string[] {
  return [...without(notForClient, answer), ...ownHeaders, 'submarine-revision', String(revision)]
}

/** Every response on a session's origin has these. They keep other origins from framing or scripting its pages. */
export const pageHeaders = Object.entries({
  'content-security-policy': "frame-ancestors 'self'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'origin-agent-cluster': '?1',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'x-accel-buffering': 'no',
}).flat()

/** The session's own policy stays, because Jupyter uses it to sandbox the HTML files that it serves. */
export function headersForPage(answer: IncomingMessage): string[] {
  const policy = answer.headers['content-security-policy']
  return [
    ...without(notForClient, answer),
    ...pageHeaders,
    ...(policy ? ['content-security-policy', String(policy)] : []),
  ]
}

export const isWebSocket = ({ method, headers }: IncomingMessage): boolean =>
  method === 'GET' &&
  headers.upgrade?.toLowerCase() === 'websocket' &&
  /\bupgrade\b/i.test(headers.connection ?? '')

export const isPortForward = ({ headers }: IncomingMessage): boolean =>
  headers.upgrade === portForwardProtocol

export const isUpgrade = (request: IncomingMessage): boolean => isWebSocket(request) || isPortForward(request)

export const isMultipart = (contentType = ''): boolean => /^multipart\//i.test(contentType)
