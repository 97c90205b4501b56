import type { ServerResponse } from 'node:http'
import { pageHeaders } from '../headers.ts'

/** Sends a plain-text page of the gateway itself. `headers` are alternating names and values. */
export function sendPage(
  response: ServerResponse,
  status: number,
  text: string,
  headers: string[] = [],
): void {
  const own = ['content-type', 'text/plain; charset=utf-8', 'cache-control', 'no-store']
  response.writeHead(status, [...pageHeaders, ...own, ...headers]).end(`${text}\n`)
}
