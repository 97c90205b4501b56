import { app, BrowserWindow, dialog, shell } from 'electron'
import { saveDialog } from '../desktop/choose-path.ts'
import type { LinkOpener } from '../desktop/links.ts'

interface Dialogs {
  readonly showError: (message: string, detail: string) => Promise<unknown>
  /** Empty when it was cancelled. */
  readonly askWhereToSave: (name: string, isDirectory?: boolean) => Promise<string>
}

/** Native dialogs and the default browser. */
export const dialogs: LinkOpener & Dialogs = {
  confirmLink: async (url) => {
    const { response } = await dialog.showMessageBox({
      type: 'question',
      message: 'Open this link in your browser?',
      detail: url,
      buttons: ['Cancel', 'Open'],
      defaultId: 0,
      cancelId: 0,
    })
    return response === 1
  },
  showError: (message, detail) => dialog.showMessageBox({ type: 'error', message, detail }),
  openLink: (url) => shell.openExternal(url),
  askWhereToSave: saveDialog(
    dialog,
    () => BrowserWindow.getFocusedWindow(),
    () => app.getPath('downloads'),
  ),
}
