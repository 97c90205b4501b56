import path from 'node:path'
import { app, BrowserWindow, dialog, shell } from 'electron'
import { chooseNewDirectory, choosePath } from '../desktop/choose-path.ts'
import type { LinkOpener } from '../desktop/links.ts'

interface Dialogs {
  readonly showError: (message: string, detail: string) => Promise<unknown>
  /** Empty when it was cancelled. */
  readonly askWhereToSave: (name: string, isDirectory?: boolean) => Promise<string>
}

let lastDirectory: string | undefined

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
  askWhereToSave: async (name, isDirectory) => {
    const suggested = path.join(lastDirectory ?? app.getPath('downloads'), name)
    const choose = isDirectory ? chooseNewDirectory : choosePath
    const chosen = await choose(dialog, BrowserWindow.getFocusedWindow(), suggested)
    if (chosen) lastDirectory = path.dirname(chosen)
    return chosen
  },
}
