import {
  BrowserWindow,
  type BrowserWindowConstructorOptions,
  dialog,
  type Event,
  type MessageBoxSyncOptions,
} from 'electron'

export type AppWindow = ReturnType<typeof openWindow>

/** Opens a window. `guard` filters navigation. Links never open a window by themselves; they are passed to `onLink`. */
export function openWindow(
  options: BrowserWindowConstructorOptions,
  guard: (event: Event<{ url: string; isMainFrame: boolean }>) => void,
  onLink: (url: string) => void,
) {
  const window = new BrowserWindow(options)
  const { webContents } = window
  webContents.on('will-navigate', guard)
  webContents.on('will-frame-navigate', guard)
  webContents.on('will-redirect', guard)
  webContents.on('will-attach-webview', (event) => event.preventDefault())
  webContents.setWindowOpenHandler(({ url }) => {
    onLink(url)
    return { action: 'deny' }
  })
  window.once('ready-to-show', () => window.show())
  return {
    load: (url: string) => void window.loadURL(url),
    hide: () => window.hide(),
    destroy: () => window.destroy(),
    onClosed: (listener: () => void) => void window.on('closed', listener),
    onClose: (listener: (event: Event) => void) => void window.on('close', listener),
    onPreventUnload: (listener: (event: Event) => void) =>
      void webContents.on('will-prevent-unload', listener),
    ask: (question: MessageBoxSyncOptions) => dialog.showMessageBoxSync(window, question),
    toFront: () => {
      window.show()
      window.restore()
      window.focus()
    },
    isFocused: () => window.isFocused(),
  }
}
