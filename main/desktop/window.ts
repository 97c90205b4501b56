import type { NativeWindow } from '../electron/window.ts'

export type AppWindow = ReturnType<typeof supervised>

/** Chromium's ERR_ABORTED: another load or a download replaced this one, or the user chose to stay. */
const aborted = -3

/** Shows a window, and offers to reload it whenever its page fails. Electron itself would leave it blank. */
export function supervised(window: NativeWindow, note: (line: string) => void) {
  const { webContents } = window
  const toFront = () => {
    // Restoring a window that is not minimized would un-maximize it.
    if (window.isMinimized()) window.restore()
    window.show()
    window.focus()
  }
  let isAsking = false
  async function offerReload(message: string, cause: string, reload = () => webContents.reload()) {
    note(`${message} ${cause}`)
    if (isAsking || window.isDestroyed()) return
    isAsking = true
    toFront()
    const detail = `${cause}\n\nYour jobs and notebooks on the cluster are not affected.`
    const answer = await window.askAsync({
      type: 'error',
      message,
      detail,
      buttons: ['Reload', 'Close'],
      cancelId: 1,
    })
    isAsking = false
    if (window.isDestroyed()) return
    if (answer === 0) reload()
    else window.destroy()
  }
  webContents.on('did-fail-load', (_, code, description, url, isMainFrame) => {
    if (isMainFrame && code !== aborted)
      void offerReload('The page failed to load.', `${description} (${code})`, () => window.load(url))
  })
  webContents.on('render-process-gone', (_, { reason, exitCode }) => {
    if (reason !== 'clean-exit')
      void offerReload('The page crashed.', `Reason: ${reason} (exit code ${exitCode})`)
  })
  webContents.on(
    'preload-error',
    (_, __, error) => void offerReload('The page failed to start.', error.message),
  )
  toFront()
  return { ...window, toFront }
}
