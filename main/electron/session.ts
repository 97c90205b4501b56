import { protocol, session } from 'electron'
import { type PageRequest, stamped } from '../desktop/initiator.ts'

/** Serves app://… from this process, and stamps the requests of the console's frames. */
export function serveScheme(scheme: string, handler: (request: PageRequest) => Promise<Response>): void {
  session.defaultSession.webRequest.onBeforeSendHeaders({ urls: [`${scheme}://*/api/*`] }, (request, done) =>
    done({ requestHeaders: stamped(request.requestHeaders, request.frame?.origin) }),
  )
  protocol.handle(scheme, (request) => handler(request))
}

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
