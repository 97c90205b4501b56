import type { BrowserWindowConstructorOptions, CustomScheme } from 'electron'

export const consoleOrigin = 'app://console'

/** Must be registered before the app is ready. No bypassCSP, no service workers: nothing outlives the page. */
export const consoleScheme: CustomScheme = {
  scheme: 'app',
  privileges: { standard: true, secure: true, supportFetchAPI: true, stream: true },
}

/** The console has a preload script, and a session has a partition. Security settings are stated even if they are defaults. */
export function windowOptions(
  own: { preload: string } | { partition: string },
): BrowserWindowConstructorOptions {
  return {
    width: 1360,
    height: 880,
    minWidth: 720,
    minHeight: 480,
    show: false,
    backgroundColor: 'preload' in own ? '#101418' : '#ffffff',
    webPreferences: {
      ...own,
      contextIsolation: true,
      sandbox: true,
      nodeIntegration: false,
      nodeIntegrationInSubFrames: false,
      nodeIntegrationInWorker: false,
      webSecurity: true,
      allowRunningInsecureContent: false,
      experimentalFeatures: false,
      webviewTag: false,
      safeDialogs: true,
      spellcheck: false,
    },
  }
}

/** Returns whether a URL belongs to the console. A prefix test would accept app://console.evil. */
export function isConsole(address: string): boolean {
  const url = URL.parse(address)
  return url?.protocol === 'app:' && url.host === 'console' && url.username === '' && url.password === ''
}

interface Navigation {
  readonly url: string
  readonly initiator?: { readonly origin: string } | null
  preventDefault(): void
}

/**
 * Lets only the console navigate the window or its frames, and only to the console. A navigation is stamped by the
 * origin of the frame that it replaces, so a foreign frame must not start one.
 */
export function guardNavigation(event: Navigation): void {
  if (!isConsole(event.url) || event.initiator?.origin !== consoleOrigin) event.preventDefault()
}

/** Keeps a session's page from local files and from unencrypted services, such as other ports of this computer. */
export const allowsSessionRequest = (url: string, ownHost: string): boolean =>
  !/^(http|ws|file):/.test(url) || URL.parse(url)?.host === ownHost

const allowedPermissions = new Set(['clipboard-sanitized-write', 'notifications'])

/** Grants only clipboard writes and notifications, and only to the console. */
export const allowsPermission = (permission: string, origin: string): boolean =>
  allowedPermissions.has(permission) && isConsole(origin)
