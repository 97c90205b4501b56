import { app, dialog, Menu, protocol, type CustomScheme, type MenuItemConstructorOptions } from 'electron'

/** Does the set-up that must precede the ready event. Returns false in a second instance, which must quit. */
export function prepareApp(scheme: CustomScheme): boolean {
  app.enableSandbox()
  // By default, Electron gives the user's first client certificate to any server that asks.
  app.on('select-client-certificate', (event, _contents, _url, _list, select) => {
    event.preventDefault()
    select()
  })
  protocol.registerSchemesAsPrivileged([scheme])
  return app.requestSingleInstanceLock()
}

export const whenReady = (): Promise<void> => app.whenReady()
/** Shows a start-up error and exits. */
export function fail(detail: string): void {
  console.error(detail)
  dialog.showErrorBox('Submarine Console failed to start', detail)
  app.exit(1)
}
export const quit = (): void => app.quit()
/** Returns the resources directory of a packaged app. */
export const resources = (): string => process.resourcesPath
export const isDevelopment = (): boolean => !app.isPackaged
export const dataFolder = (): string => app.getPath('userData')

export const version = (): string => app.getVersion()

/** Calls the listener when the app is started a second time. */
export const onSecondStart = (listener: () => void): void => void app.on('second-instance', listener)
/** Calls the listener when the user or the system quits the app. */
export const onQuitting = (listener: () => void): void => void app.on('before-quit', listener)
/** Calls the listener when the Dock icon is clicked (macOS). */
export const onActivate = (listener: () => void): void => void app.on('activate', listener)
/** Runs `finish` before the app exits. */
export const onQuit = (finish: () => Promise<unknown>): void =>
  void app.on('will-quit', (event) => {
    event.preventDefault()
    void finish().finally(() => app.exit())
  })
/** Sets the ID under which Windows shows notifications (Windows only). */
export const setAppId = (id: string): void => app.setAppUserModelId(id)
export const onAllWindowsClosed = (listener: () => void): void => void app.on('window-all-closed', listener)
export const setMenu = (template: MenuItemConstructorOptions[]): void =>
  Menu.setApplicationMenu(Menu.buildFromTemplate(template))
