import {
  BrowserWindow,
  type BrowserWindowConstructorOptions,
  dialog,
  type MessageBoxSyncOptions,
} from 'electron'

export interface ConsoleWindow {
  load(url: string): void
  readonly toFront: () => void
  readonly hide: () => void
  /** Called when the user closes the window. The event can be prevented. */
  onClose(listener: (event: Pick<Event, 'preventDefault'>) => void): void
  /** Called when the page blocks a navigation or close. Preventing the event lets the page unload. */
  onPreventUnload(listener: (event: Pick<Event, 'preventDefault'>) => void): void
  /** Shows a blocking dialog, and returns the index of the clicked button. */
  ask(question: MessageBoxSyncOptions): number
  /** Returns whether the window has focus. */
  isFocused(): boolean
}

export interface NavigationEvent {
  readonly url: string
  preventDefault(): void
}

/** Opens the main window. `guard` filters navigation. Links never open a window; they are passed to `onLink`. */
export function openWindow(
  options: BrowserWindowConstructorOptions,
  guard: (event: NavigationEvent) => void,
  onLink: (url: string) => void,
): ConsoleWindow {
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
    load: (url) => void window.loadURL(url),
    hide: () => window.hide(),
    onClose: (listener) => void window.on('close', listener),
    onPreventUnload: (listener) => void webContents.on('will-prevent-unload', listener),
    ask: (question) => dialog.showMessageBoxSync(window, question),
    toFront: () => {
      window.show()
      window.restore()
      window.focus()
    },
    isFocused: () => window.isFocused(),
  }
}
