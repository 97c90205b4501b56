import type { ApiProxy } from './api-proxy.ts'
import { securityHeaders } from '../../contract/api/csp.ts'
import { serveFile } from './files.ts'
import type { PageRequest } from './initiator.ts'
import { isConsole } from './window-policy.ts'

/** Returns the handler for app://console, which serves the API and the built console in `folder`. */
export function createConsoleHandler(
  folder: string,
  api: Pick<ApiProxy, 'handle'>,
): (request: PageRequest) => Promise<Response> {
  return async (request) => {
    const { pathname } = new URL(request.url)
    if (!isConsole(request.url)) return new Response('not found', { status: 404, headers: securityHeaders })
    if (pathname.startsWith('/api/')) return api.handle(request)
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return new Response('method not allowed', { status: 405, headers: securityHeaders })
    return serveFile(folder, pathname)
  }
}
