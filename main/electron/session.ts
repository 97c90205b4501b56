import { protocol, session } from 'electron'
import type { PageRequest } from '../desktop/api-proxy.ts'

/** Serves app://… from this process. */
export const serveScheme = (scheme: string, handler: (request: PageRequest) => Promise<Response>): void =>
  protocol.handle(scheme, (request) => handler(request))

/** Sets the handlers for permission requests and permission checks, and denies all devices. */
export function setPermissions(
  allows: (permission: string, origin: string) => boolean,
  target = session.defaultSession,
): void {
  target.setPermissionRequestHandler((_contents, permission, done, details) => {
    done(allows(permission, details.requestingUrl))
  })
  target.setPermissionCheckHandler((_contents, permission, origin) => allows(permission, origin))
  target.setDevicePermissionHandler(() => false)
}

/** Denies all permissions in a partition and filters its requests. Returns a function that clears its data. */
export function isolatePartition(partition: string, allowsRequest: (url: string) => boolean): () => void {
  const isolated = session.fromPartition(partition)
  setPermissions(() => false, isolated)
  isolated.webRequest.onBeforeRequest(({ url }, done) => done({ cancel: !allowsRequest(url) }))
  return () => void isolated.clearData().catch(console.error)
}
