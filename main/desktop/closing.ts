import type { MessageBoxSyncOptions } from 'electron'
import { text } from './menu-text.ts'

/** The window and app functions that `hideOnClose` needs. */
export interface ClosingPorts {
  onQuitting(listener: () => void): void
  onClose(listener: (event: Pick<Event, 'preventDefault'>) => void): void
  onPreventUnload(listener: (event: Pick<Event, 'preventDefault'>) => void): void
  ask(question: MessageBoxSyncOptions): number
  /** Hides the window instead of closing it. */
  hide(): void
  toFront(): void
  downloadCount(): number
}

/** Electron shows no dialog when a page prevents unloading, so the app shows its own. */
export function confirmLeaving(
  window: Pick<ClosingPorts, 'onPreventUnload' | 'ask'>,
  detail: string,
  onStay?: () => void,
): void {
  const question = { message: 'Leave this page?', detail, buttons: ['Stay', 'Leave'] }
  window.onPreventUnload((event) => {
    if (window.ask({ ...question, type: 'question', defaultId: 0, cancelId: 0 }) === 1) event.preventDefault()
    else onStay?.()
  })
}

/**
 * Hides the window on close if the tray can restore it, unless the app is quitting. Asks before interrupting a download
 * or work in the page.
 */
export function hideOnClose(window: ClosingPorts, hasTray: boolean): void {
  let quitting = false
  window.onQuitting(() => (quitting = true))
  window.onClose((event) => {
    const hides = hasTray && !quitting
    if (!hides && mayCancelDownloads(window)) return
    event.preventDefault()
    quitting = false
    if (hides) window.hide()
  })
  const detail = 'An upload or batch operation is in progress. Leaving this page cancels it.'
  confirmLeaving(window, detail, () => (quitting = false))
}

function mayCancelDownloads(window: ClosingPorts): boolean {
  if (!window.downloadCount()) return true
  window.toFront()
  const question = {
    title: text('downloading'),
    message: text('askQuit'),
    detail: text('quitCancels'),
    buttons: [text('stay'), text('quit')],
  }
  return window.ask({ ...question, type: 'question', defaultId: 0, cancelId: 0 }) === 1
}
