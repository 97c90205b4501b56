import type { BrowserWindowConstructorOptions, CustomScheme } from 'electron'

export const consoleOrigin = 'app://console'

/** Must be registered before the app is ready. No bypassCSP, no service workers: nothing outlives the page. */
export const consoleScheme: CustomScheme = {
  scheme: 'app',
  privileges: { standard: true, secure: true, supportFetchAPI: true, stream: true },
}

/** Several are Electron's defaults; they are stated so that a change of defaults changes nothing here. */
export function windowOptions(preload: string): BrowserWindowConstructorOptions {
  return {
    width: 1360,
    height: 880,
    minWidth: 720,
    minHeight: 480,
    show: false,
    autoHideMenuBar: true,
    backgroundColor: '#101418',
    webPreferences: {
      preload,
      contextIsolation: true,
      sandbox: true,
      nodeIntegration: false,
      nodeIntegrationInSubFrames: false,
      nodeIntegrationInWorker: false,
      webSecurity: true,
      allowRunningInsecureContent: false,
      experimentalFeatures: false,
      webviewTag: false,
      spellcheck: false,
    },
  }
}

/** Is a URL part of the console? Compared part by part, never as a prefix. */
export function isConsole(address: string): boolean {
  const url = URL.parse(address)
  return url?.protocol === 'app:' && url.host === 'console' && url.username === '' && url.password === ''
}

/** Blocks navigation of the window or its frames to anything but the console. */
export function guardNavigation(event: { readonly url: string; preventDefault(): void }): void {
  if (!isConsole(event.url)) event.preventDefault()
}

const allowedPermissions = new Set(['clipboard-sanitized-write', 'notifications'])

/** Grants only clipboard writes and notifications, and only to the console. */
export const allowsPermission = (permission: string, origin: string): boolean =>
  allowedPermissions.has(permission) && isConsole(origin)

/** Returns whether a link may be opened in the browser: only HTTPS links to a host of the cluster. */
export function allowsLink(address: string, clusterAddresses: readonly string[]): boolean {
  const url = URL.parse(address)
  if (url?.protocol !== 'https:' || url.username || url.password) return false
  return clusterAddresses.some((known) => URL.parse(known)?.hostname === url.hostname)
}
