// Tells who made a request to app://console. Electron sends no `Origin` header with it, and applies no CORS.
import { randomUUID } from 'node:crypto'
import { consoleOrigin } from './window-policy.ts'

/** Electron's Request, with the origin of the requesting page. Electron 41 does not have `initiatorOrigin`. */
export type PageRequest = Request & { readonly initiatorOrigin?: string }

const stampHeader = 'x-console-stamp'
/** The stamp is secret, because the requests of a worker are not stamped and can have any header. */
const stamp = randomUUID()

/** Returns the headers of a frame's request, with a stamp if the frame has the console's origin. No page sees the stamp. */
export const stamped = (headers: Record<string, string>, frameOrigin: string | undefined) =>
  frameOrigin === consoleOrigin ? { ...headers, [stampHeader]: stamp } : headers

/** Returns whether a request may use the login: it comes from the console, or is a download that the app makes. */
export function isOwnRequest({ initiatorOrigin, headers, method }: PageRequest): boolean {
  if (initiatorOrigin !== undefined) return initiatorOrigin === consoleOrigin
  if (headers.get(stampHeader) === stamp) return true
  // Chromium adds at least one of these headers to each request of a page or a worker.
  const isFromPage = headers.has('accept') || headers.has('user-agent')
  return method === 'GET' && !isFromPage
}
