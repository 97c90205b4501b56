import { type Check, checkTitles, type Progress } from '../../../onboarding/index.ts'
import type { HostList } from './host-list.ts'

const order = Object.keys(checkTitles)

export const isCheck = (id: string): id is Check['id'] => order.includes(id)

/** Returns a callback that replaces the previous result of a check, and keeps the display order. */
export const showCheck =
  (list: HostList, target: string) =>
  (found: Check): void =>
    list.change(target, ({ checks }) => ({
      checks: [...checks.filter(({ id }) => id !== found.id), found].sort(
        (a, b) => order.indexOf(a.id) - order.indexOf(b.id),
      ),
    }))

export const showProgress =
  (list: HostList, target: string) =>
  (event: Progress): void => {
    if (event.type === 'line') return list.appendLine(target, event.text)
    if (event.type === 'bytes') return list.change(target, { sent: { done: event.done, total: event.total } })
    const { step: id, state, detail } = event
    list.change(target, ({ steps }) => ({
      steps: [...steps.filter((one) => one.id !== id), { id, state, detail }],
    }))
  }
