import type { MenuItemConstructorOptions } from 'electron'

export interface MenuActions {
  readonly connections: () => void
  readonly saveDiagnostics: () => void
}

/** Returns the application menu. Items with a role get the platform's own labels and shortcuts. */
export function menuTemplate(actions: MenuActions, development: boolean): MenuItemConstructorOptions[] {
  return [
    {
      label: 'Cluster',
      submenu: [
        { label: 'Connections…', click: actions.connections },
        { type: 'separator' },
        { role: 'quit' },
      ],
    },
    { role: 'editMenu' },
    {
      label: 'View',
      submenu: [
        { role: 'reload' },
        { role: 'resetZoom' },
        { role: 'zoomIn' },
        { role: 'zoomOut' },
        { role: 'togglefullscreen' },
        ...(development ? [{ role: 'toggleDevTools' } as const] : []),
      ],
    },
    { role: 'windowMenu' },
    { role: 'help', submenu: [{ label: 'Save diagnostics…', click: actions.saveDiagnostics }] },
  ]
}
