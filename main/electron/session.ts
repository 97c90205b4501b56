import { type DownloadItem, protocol, session } from 'electron'
import { type PageRequest, stamped } from '../desktop/initiator.ts'
import type { ClipboardPolicy } from '../desktop/clipboard.ts'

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

/** Filters a partition's requests, and denies all permissions but the clipboard's. Returns a function that clears its data. */
export function isolatePartition(
  partition: string,
  allowsRequest: (url: string) => boolean,
  clipboard: ClipboardPolicy,
  onDownload: (item: DownloadItem) => void,
): () => void {
  const isolated = session.fromPartition(partition)
  setPermissions(clipboard.allows, isolated)
  isolated.setPermissionRequestHandler(
    (page, permission, done) => void clipboard.request(page, permission).then(done),
  )
  isolated.webRequest.onBeforeRequest(({ url }, done) => done({ cancel: !allowsRequest(url) }))
  isolated.on('will-download', (_event, item) => onDownload(item))
  return () => void isolated.clearData().catch(console.error)
}
