import { existsSync } from 'node:fs'
import type { MessageBoxOptions } from 'electron'

export interface SaveDialogs {
  choose(name: string): Promise<string>
  ask(question: MessageBoxOptions): Promise<number>
}

/** Resolves to a path that is free or that the user has agreed to replace, or to "" after a cancel. */
export async function choosePath(dialogs: SaveDialogs, name: string): Promise<string> {
  const file = await dialogs.choose(name)
  // Electron's GTK dialog does not ask, even with `showOverwriteConfirmation`. Those of other systems do.
  if (process.platform !== 'linux' || !existsSync(file)) return file
  const question = { title: 'Replace file', message: 'Replace this file?', detail: `${file} already exists.` }
  const buttons = ['Choose another name', 'Replace']
  const answer = await dialogs.ask({ ...question, buttons, type: 'question', defaultId: 0, cancelId: 0 })
  return answer === 1 ? file : choosePath(dialogs, name)
}
