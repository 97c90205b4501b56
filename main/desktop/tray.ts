import type { MenuItemConstructorOptions } from 'electron'
import type { ConnectionStatus } from './notifications.ts'

const tooltips: Readonly<Record<ConnectionStatus, (cluster: string) => string>> = {
  'no cluster': () => 'Not connected to a cluster',
  'logged out': (cluster) => `${cluster}: not logged in`,
  connecting: (cluster) => `${cluster}: connecting…`,
  connected: (cluster) => `${cluster}: connected`,
  unreachable: (cluster) => `${cluster}: unreachable`,
}

/**
 * Returns whether a tray icon can restore a hidden window. There is no API for this. Stock GNOME has no tray, but Ubuntu's
 * (`ubuntu:GNOME`) does.
 */
export const hasTray = (platform: NodeJS.Platform, desktop = ''): boolean =>
  platform !== 'linux' || (desktop !== '' && !/^(GNOME|GNOME-Classic:GNOME)$/i.test(desktop))

export const trayNotice = {
  title: 'Submarine is still running in the tray',
  body: 'You will be notified when your experiments finish. Use the tray icon to reopen or quit the app.',
}

export interface TrayActions {
  readonly open: () => void
  readonly connections: () => void
  readonly quit: () => void
}

/** Returns the tray icon's tooltip and menu. The menu repeats the tooltip, because some desktops show only the menu. */
export function trayOf(
  status: ConnectionStatus,
  cluster: string | undefined,
  actions: TrayActions,
): { tooltip: string; menu: MenuItemConstructorOptions[] } {
  const tooltip = tooltips[status](cluster ?? 'the cluster')
  return {
    tooltip,
    menu: [
      { label: tooltip, enabled: false },
      { type: 'separator' },
      { label: 'Open console', click: actions.open },
      { label: 'Connections…', click: actions.connections },
      { type: 'separator' },
      { label: 'Quit', click: actions.quit },
    ],
  }
}
