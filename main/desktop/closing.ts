import type { MessageBoxSyncOptions } from 'electron'

/** The window and app functions that `stayWhenClosed` needs. */
export interface ClosingPorts {
  onQuitting(listener: () => void): void
  onClose(listener: (event: Pick<Event, 'preventDefault'>) => void): void
  onPreventUnload(listener: (event: Pick<Event, 'preventDefault'>) => void): void
  ask(question: MessageBoxSyncOptions): number
  /** Hides the window instead of closing it. */
  hide(): void
}

/** Electron shows no dialog when a page prevents unloading, so the app shows its own. */
const leaveQuestion = {
  type: 'question',
  message: 'Leave this page?',
  detail: 'An upload or batch operation is in progress. Leaving this page cancels it.',
  buttons: ['Stay', 'Leave'],
  defaultId: 0,
  cancelId: 0,
} satisfies MessageBoxSyncOptions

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
  window.onPreventUnload((event) => {
    if (window.ask(leaveQuestion) === leaveQuestion.buttons.indexOf('Leave')) event.preventDefault()
    else quitting = false
  })
}
