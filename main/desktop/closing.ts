import type { MessageBoxSyncOptions } from 'electron'

/** The window and app functions that `hideOnClose` needs. */
export interface ClosingPorts {
  onQuitting(listener: () => void): void
  onClose(listener: (event: Pick<Event, 'preventDefault'>) => void): void
  onPreventUnload(listener: (event: Pick<Event, 'preventDefault'>) => void): void
  ask(question: MessageBoxSyncOptions): number
  /** Hides the window instead of closing it. */
  hide(): void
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
 * Hides the window on close if the tray can restore it, unless the app is quitting. Asks before interrupting work in the
 * page.
 */
export function hideOnClose(window: ClosingPorts, hasTray: boolean): void {
  let quitting = false
  window.onQuitting(() => (quitting = true))
  window.onClose((event) => {
    if (quitting || !hasTray) return
    event.preventDefault()
    window.hide()
  })
  const detail = 'An upload or batch operation is in progress. Leaving this page cancels it.'
  confirmLeaving(window, detail, () => (quitting = false))
}
