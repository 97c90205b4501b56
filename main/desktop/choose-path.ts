import { existsSync } from 'node:fs'
import path from 'node:path'
import type { BaseWindow, Dialog, OpenDialogOptions } from 'electron'
import { text } from './menu-text.ts'

/** Returns a function that asks where to save a file or a directory. Its dialog starts where the last one was saved. */
export function saveDialog(dialog: Dialog, parent: () => BaseWindow | null, firstDirectory: () => string) {
  let lastDirectory: string | undefined
  return async (name: string, isDirectory = false): Promise<string> => {
    const choose = isDirectory ? chooseNewDirectory : choosePath
    const chosen = await choose(dialog, parent(), path.join(lastDirectory ?? firstDirectory(), name))
    if (chosen) lastDirectory = path.dirname(chosen)
    return chosen
  }
}

/** Resolves to a path that is free or that the user has agreed to replace, or to "" after a cancel. */
async function choosePath(dialog: Dialog, parent: BaseWindow | null, defaultPath: string): Promise<string> {
  const options = { title: `${text('save')} ${path.basename(defaultPath)}`, defaultPath }
  // Without a parent, the dialog can open behind the window.
  const { filePath: file } = await (parent
    ? dialog.showSaveDialog(parent, options)
    : dialog.showSaveDialog(options))
  // Electron's GTK dialog does not ask, even with `showOverwriteConfirmation`. Those of other systems do.
  if (process.platform !== 'linux' || !existsSync(file)) return file
  const question = { title: text('replaceTitle'), message: text('askReplace'), detail: file }
  const buttons = [text('otherName'), text('replace')]
  const { response } = await dialog.showMessageBox({ ...question, buttons, defaultId: 0, cancelId: 0 })
  return response === 1 ? file : choosePath(dialog, parent, file)
}

/**
 * Asks for a parent, and resolves to a free path in it, or to "" after a cancel. Given the name of an existing directory,
 * GTK's save dialog would close as if it had been cancelled.
 */
async function chooseNewDirectory(
  dialog: Dialog,
  parent: BaseWindow | null,
  defaultPath: string,
): Promise<string> {
  const { dir, base } = path.parse(defaultPath)
  const options: OpenDialogOptions = {
    title: `${text('saveInto')} ${base}`,
    defaultPath: dir,
    buttonLabel: text('save'),
    properties: ['openDirectory', 'createDirectory'],
  }
  const [chosen] = (await (parent ? dialog.showOpenDialog(parent, options) : dialog.showOpenDialog(options)))
    .filePaths
  if (!chosen) return ''
  let target = path.join(chosen, base)
  for (let copy = 2; existsSync(target); copy++) target = path.join(chosen, `${base}-${copy}`)
  return target
}
