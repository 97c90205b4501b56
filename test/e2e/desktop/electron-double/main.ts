// A test double of the `electron` module (see README.md). It reports desktop events to the parent process.
import { EventEmitter } from 'node:events'

import { app, person, tell, trackWindows } from './app.ts'
import { BrowserWindow } from './window.ts'

export { session } from './session.ts'
export { ipcMain, protocol } from './window.ts'
export { app, BrowserWindow }

trackWindows(() => BrowserWindow.getAllWindows())
process.once('SIGTERM', () => void app.quit())
person.on('second-instance', () => app.emit('second-instance'))
person.on('reject', (message: string) => void Promise.reject(new Error(message)))

interface Item {
  readonly label?: string
  readonly click?: () => void
  readonly submenu?: Item[]
}
const menus = new Map<string, Item[]>()
export const Menu = {
  buildFromTemplate: (items: Item[]) => items,
  setApplicationMenu: (items: Item[]) => void menus.set('application', items),
}
person.on('choose', (label: string) => {
  const all = [...menus.values()].flat().flatMap((item) => [item, ...(item.submenu ?? [])])
  all.find((item) => item.label === label)?.click?.()
})

export class Tray extends EventEmitter {
  setToolTip = (text: string) => tell('tray', text)
  setContextMenu = (items: Item[]) => void menus.set('tray', items)
}

export class Notification extends EventEmitter {
  readonly #text: { readonly title: string; readonly body: string }
  constructor(text: { readonly title: string; readonly body: string }) {
    super()
    this.#text = text
  }
  show = () => {
    person.once('click', () => this.emit('click'))
    tell('notification', this.#text)
  }
}

/** Reverses text instead of encrypting it. The test sets the backend; `basic_text` means no keyring, and `hanging` one that never answers. */
export const safeStorage = {
  isAsyncEncryptionAvailable: () =>
    process.env['DOUBLE_KEYRING'] === 'hanging' ? new Promise(() => undefined) : Promise.resolve(true),
  getSelectedStorageBackend: () => process.env['DOUBLE_KEYRING'] ?? 'basic_text',
  encryptStringAsync: async (text: string) => Buffer.from([...text].toReversed().join('')),
  decryptStringAsync: async (data: Buffer) => ({ result: [...data.toString()].toReversed().join('') }),
}

/** Answers queued in advance, because a synchronous dialog cannot wait for a message. */
const decided: string[] = []
person.on('decide', (answer: string) => decided.push(answer))

export const dialog = {
  /** electron.d.ts, showMessageBoxSync: "It returns the index of the clicked button". */
  showMessageBoxSync: (_: unknown, box: { message: string; buttons: string[]; cancelId: number }) => {
    tell('asked', box)
    const answer = decided.shift()
    return answer === undefined ? box.cancelId : box.buttons.indexOf(answer)
  },
  showSaveDialog: () =>
    new Promise((resolve) => person.once('answer', (filePath: string) => resolve({ filePath }))),
  /** The first of two arguments is the parent window. */
  showMessageBox: (...args: unknown[]) => {
    const { buttons = ['OK'], signal, ...box } = args.at(-1) as { buttons?: string[]; signal?: AbortSignal }
    tell('asked', { ...box, buttons })
    return new Promise((resolve) => {
      person.once('answer', (text: string) => resolve({ response: buttons.indexOf(text) }))
      signal?.addEventListener('abort', () => resolve({ response: 0 }))
    })
  },
  showErrorBox: (title: string, content: string) => console.error(`Error box: ${title}: ${content}`),
}
export const shell = { openExternal: async (url: string) => tell('opened', url) }
