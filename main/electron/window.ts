import {
  BrowserWindow,
  type BrowserWindowConstructorOptions,
  dialog,
  type Event,
  type MessageBoxOptions,
  type MessageBoxSyncOptions,
} from 'electron'

export type NativeWindow = ReturnType<typeof createWindow>

/** Creates a window. `guard` filters navigation. Links never open a window by themselves; they are passed to `onLink`. */
export function createWindow(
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
  return {
    native: window,
    webContents,
    /** A failure is reported by `did-fail-load`. The promise also rejects if another load replaces this one. */
    load: (url: string) => void window.loadURL(url).catch(() => undefined),
    show: () => window.show(),
    hide: () => window.hide(),
    focus: () => window.focus(),
    restore: () => window.restore(),
    destroy: () => window.destroy(),
    onClosed: (listener: () => void) => void window.on('closed', listener),
    onClose: (listener: (event: Event) => void) => void window.on('close', listener),
    onPreventUnload: (listener: (event: Event) => void) =>
      void webContents.on('will-prevent-unload', listener),
    ask: (question: MessageBoxSyncOptions) => dialog.showMessageBoxSync(window, question),
    /** Unlike `ask`, this does not block the other windows' requests. */
    askAsync: async (question: MessageBoxOptions) => (await dialog.showMessageBox(window, question)).response,
    isFocused: () => window.isFocused(),
    isVisible: () => window.isVisible(),
    isMinimized: () => window.isMinimized(),
    isDestroyed: () => window.isDestroyed(),
  }
}
