import { Notification } from 'electron'

/** Referenced until closed, because a garbage-collected notification emits no click. */
const shown = new Set<Notification>()

export function notify(text: { readonly title: string; readonly body: string }, onClick: () => void): void {
  const notification = new Notification({ title: text.title, body: text.body })
  shown.add(notification)
  notification.on('click', onClick)
  notification.on('close', () => shown.delete(notification))
  notification.show()
}
