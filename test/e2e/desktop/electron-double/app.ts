import { EventEmitter } from 'node:events'
import path from 'node:path'

const home = process.argv.find((arg) => arg.startsWith('--user-data-dir='))?.slice(16) ?? '/nonexistent'
export const tell = (what: string, detail?: unknown) => void process.send?.({ what, detail })

/** Emits the simulated user actions that the parent process sends. */
export const person = new EventEmitter()
process.on('message', ([what, detail]: [string, unknown]) => person.emit(what, detail))
process.on('disconnect', () => process.exit())

let openWindows: () => readonly { closes(): Promise<boolean> }[] = () => []
/** Tells `app.quit` where to find the windows that it must close. */
export const trackWindows = (list: typeof openWindows) => void (openWindows = list)

export const app = Object.assign(new EventEmitter(), {
  isPackaged: false,
  isQuitting: false,
  getVersion: () => '0.1.0',
  enableSandbox: () => undefined,
  requestSingleInstanceLock: () => true,
  whenReady: () => Promise.resolve(),
  getPath: (name: string) => (name === 'userData' ? home : path.join(home, name)),
  /** electron.d.ts, quit: "Try to close all windows. […] If all windows are successfully closed, the `will-quit` event will be emitted". */
  quit: async (): Promise<void> => {
    app.emit('before-quit')
    app.isQuitting = true
    for (const window of openWindows()) if (!(await window.closes())) return void (app.isQuitting = false)
    let waits = false
    app.emit('will-quit', { preventDefault: () => (waits = true) })
    if (!waits) process.exit()
  },
  exit: (code = 0) => process.exit(code),
})
