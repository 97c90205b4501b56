import { existsSync } from 'node:fs'
import path from 'node:path'
import type { BaseWindow, Dialog } from 'electron'

/** Resolves to a path that is free or that the user has agreed to replace, or to "" after a cancel. */
export async function choosePath(
  dialog: Dialog,
  parent: BaseWindow | null,
  defaultPath: string,
): Promise<string> {
  const options = { title: `Save ${path.basename(defaultPath)}`, defaultPath }
  // Without a parent, the dialog can open behind the window.
  const { filePath: file } = await (parent
    ? dialog.showSaveDialog(parent, options)
    : dialog.showSaveDialog(options))
  // Electron's GTK dialog does not ask, even with `showOverwriteConfirmation`. Those of other systems do.
  if (process.platform !== 'linux' || !existsSync(file)) return file
  const question = { title: 'Replace file', message: 'Replace this file?', detail: `${file} already exists.` }
  const buttons = ['Choose another name', 'Replace']
  const { response } = await dialog.showMessageBox({ ...question, buttons, defaultId: 0, cancelId: 0 })
  return response === 1 ? file : choosePath(dialog, parent, file)
}
