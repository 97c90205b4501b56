import { expect, it } from 'vitest'
import { hideOnClose } from './closing.ts'

/** Simulates a window whose user can close it, quit the app and answer a dialog. */
function open(hasTray: boolean, downloads = 0) {
  const listeners: Record<string, (event: { preventDefault: () => void }) => void> = {}
  const listen = (name: string) => (listener: (typeof listeners)[string]) => void (listeners[name] = listener)
  let hides = 0
  let clicks = 'Stay'
  hideOnClose(
    {
      onQuitting: (listener) => listen('quitting')(listener),
      onClose: listen('close'),
      onPreventUnload: listen('held'),
      ask: ({ buttons = [] }) => buttons.indexOf(clicks),
      hide: () => hides++,
      toFront: () => undefined,
      downloadCount: () => downloads,
    },
    hasTray,
  )
  const isPrevented = (name: string) => {
    let prevented = false
    listeners[name]?.({ preventDefault: () => (prevented = true) })
    return prevented
  }
  return {
    /** Returns whether the window closes. With `blocksUnload`, its page tries to prevent that. */
    closes: (blocksUnload = false) => !isPrevented('close') && (!blocksUnload || isPrevented('held')),
    quit: () => isPrevented('quitting'),
    click: (button: string) => (clicks = button),
    hides: () => hides,
  }
}

it('the desktop app hides a closed window in the tray until the app quits', () => {
  const window = open(true)
  expect([window.closes(), window.hides()]).toEqual([false, 1])
  window.quit()
  expect(window.closes()).toBe(true)
  expect(open(false).closes()).toBe(true)
})

it('the desktop app hides the window on close again after the user cancels quitting', () => {
  const window = open(true)
  window.quit()
  expect(window.closes(true)).toBe(false)
  expect([window.closes(true), window.hides()]).toEqual([false, 1])
  window.click('Leave')
  window.quit()
  expect(window.closes(true)).toBe(true)
})

it('the desktop app asks before it quits during a download, but not before it hides in the tray', () => {
  expect(open(false, 1).closes()).toBe(false)
  const window = open(true, 1)
  window.quit()
  expect([window.closes(), window.hides()]).toEqual([false, 0])
  expect([window.closes(), window.hides()]).toEqual([false, 1])
  window.click('Quit')
  window.quit()
  expect(window.closes()).toBe(true)
})
