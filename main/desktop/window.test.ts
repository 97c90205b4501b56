import { EventEmitter } from 'node:events'
import { expect, it } from 'vitest'
import type { NativeWindow } from '../electron/window.ts'
import { supervised } from './window.ts'

it('offers to reload a page that failed to load, but not one whose load was cancelled', async () => {
  const webContents = new EventEmitter()
  const asked: string[] = []
  const loaded = Promise.withResolvers<string>()
  const no = () => false
  const window = {
    webContents,
    isMinimized: no,
    isDestroyed: no,
    show: no,
    focus: no,
    load: loaded.resolve,
    askAsync: async ({ message }: { message: string }) => (asked.push(message), 0),
  }
  supervised(window as unknown as NativeWindow, no)
  webContents.emit('did-fail-load', {}, -3, 'ERR_ABORTED', 'app://console/a', true)
  webContents.emit('did-fail-load', {}, -101, 'ERR_CONNECTION_RESET', 'app://console/b', true)
  expect(await loaded.promise).toBe('app://console/b')
  expect(asked).toEqual(['The page failed to load.'])
})
