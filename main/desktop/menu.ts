import type { MenuItemConstructorOptions } from 'electron'
import { text, type TextName } from './menu-text.ts'

type Item = MenuItemConstructorOptions
export type PageAction = 'back' | 'forward' | 'find'

export interface MenuActions {
  readonly connections: () => void
  readonly saveDiagnostics: () => void
  /** Acts on the window that has the focus. */
  readonly page: (action: PageAction) => void
}

export const separator: Item = { type: 'separator' }
/** Returns an item that has the platform's own behaviour and shortcut. */
export const role = (name: TextName & Item['role']): Item => ({ role: name, label: text(name) })
export const item = (name: TextName, click: () => void): Item => ({ label: text(name), click })

/** Returns the application menu. A page gets each shortcut first, so JupyterLab and VS Code keep theirs. */
export function menuTemplate(actions: MenuActions, development: boolean): Item[] {
  const isMac = process.platform === 'darwin'
  const page = (name: PageAction, accelerator: string) => ({
    ...item(name, () => actions.page(name)),
    accelerator,
  })
  const edit = (['undo', 'redo', 'cut', 'copy', 'paste', 'selectAll'] as const).map(role)
  const view = (['reload', 'resetZoom', 'zoomIn', 'zoomOut', 'togglefullscreen'] as const).map(role)
  return [
    { label: text('cluster'), submenu: [item('connections', actions.connections), separator, role('quit')] },
    { ...role('editMenu'), submenu: [...edit, separator, page('find', 'CmdOrCtrl+F')] },
    {
      label: text('view'),
      submenu: [
        page('back', isMac ? 'Cmd+[' : 'Alt+Left'),
        page('forward', isMac ? 'Cmd+]' : 'Alt+Right'),
        ...view,
        ...(development ? [{ role: 'toggleDevTools' } as const] : []),
      ],
    },
    { ...role('windowMenu'), submenu: [role('minimize'), role('close')] },
    { ...role('help'), submenu: [item('saveDiagnostics', actions.saveDiagnostics)] },
  ]
}
