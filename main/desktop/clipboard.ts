// A session runs other users' scripts. An ordinary paste needs no permission, but VS Code's terminal and the editors' own
// menus paste with `navigator.clipboard.read`, which any script can call.
import type { Input, WebContents } from 'electron'
import { text } from './menu-text.ts'
import type { AppWindow } from './window.ts'

export type ClipboardPolicy = ReturnType<typeof clipboardPolicy>

/** A read belongs to a key or a click if it follows within this time. */
const gestureMs = 1000

function isPasteKey({ key, control, meta, shift, alt }: Input): boolean {
  const command = process.platform === 'darwin' ? meta : control
  return key === 'Insert' ? shift : key.toLowerCase() === 'v' && command && !alt
}

/** Lets a session write the clipboard. It may read after the paste key, or after a click if the user then agrees. */
export function clipboardPolicy(now = () => performance.now()) {
  let pastedAt = -Infinity
  let click: { at: number; window: AppWindow } | undefined
  const allows = (permission: string): boolean =>
    permission === 'clipboard-sanitized-write' ||
    (permission === 'clipboard-read' && now() - pastedAt < gestureMs)
  return {
    allows,
    /** Observes the user's input, which scripts cannot fake. */
    watch(window: AppWindow): void {
      window.webContents.on('before-input-event', (_, input) => {
        if (input.type === 'keyDown' && isPasteKey(input)) pastedAt = now()
      })
      window.webContents.on('before-mouse-event', (_, { button }) => {
        if (button === 'left') click = { at: now(), window }
      })
    },
    async request(page: WebContents, permission: string): Promise<boolean> {
      if (permission !== 'clipboard-read' || allows(permission)) return allows(permission)
      const last = click
      // One click asks at most once.
      click = undefined
      if (last?.window.webContents !== page || now() - last.at > gestureMs) return false
      const buttons = [text('cancel'), text('paste')]
      const answer = await last.window.askAsync({
        type: 'question',
        message: text('askPaste'),
        buttons,
        defaultId: 0,
        cancelId: 0,
      })
      if (answer === 1) pastedAt = now()
      return answer === 1
    },
  }
}
