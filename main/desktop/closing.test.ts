import { expect, it } from 'vitest'
import { hideOnClose } from './closing.ts'

/** A window and the app around it: a person closes, quits, and clicks a button where they are asked. */
function open(isBroughtBack: boolean) {
  const told: Record<string, (event: { preventDefault: () => void }) => void> = {}
  const listen = (name: string) => (listener: (typeof told)[string]) => void (told[name] = listener)
  let hides = 0
  let clicks = 'Stay'
  hideOnClose(
    {
      onQuitting: (listener) => listen('quitting')(listener),
      onClose: listen('close'),
      onPreventUnload: listen('held'),
      ask: ({ buttons = [] }) => buttons.indexOf(clicks),
      hide: () => hides++,
    },
    isBroughtBack,
  )
  const isPrevented = (name: string) => {
    let prevented = false
    told[name]?.({ preventDefault: () => (prevented = true) })
    return prevented
  }
  return {
    /** Whether the window closes; `isHeld`: its page wants to stay. */
    closes: (isHeld = false) => !isPrevented('close') && (!isHeld || isPrevented('held')),
    quit: () => isPrevented('quitting'),
    click: (button: string) => (clicks = button),
    hides: () => hides,
  }
}

it('a closed window is hidden where a tray brings it back, until the app is to end', () => {
  const window = open(true)
  expect([window.closes(), window.hides()]).toEqual([false, 1])
  window.quit()
  expect(window.closes()).toBe(true)
  expect(open(false).closes()).toBe(true)
})

it('whoever stays for what is under way has the app as before: closed, its window is hidden again', () => {
  const window = open(true)
  window.quit()
  expect(window.closes(true)).toBe(false)
  expect([window.closes(true), window.hides()]).toEqual([false, 1])
  window.click('Leave')
  window.quit()
  expect(window.closes(true)).toBe(true)
})
