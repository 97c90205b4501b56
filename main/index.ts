import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { type Handlers, serveBridge } from './bridge/serve.ts'
import { createApiProxy } from './desktop/api-proxy.ts'
import { hideOnClose } from './desktop/closing.ts'
import { createConnections, learnMembers } from './desktop/connections.ts'
import { createConsoleHandler } from './desktop/console-handler.ts'
import { CurrentCluster } from './desktop/current-cluster.ts'
import { hostHandlers } from './desktop/hosts/handlers.ts'
import { openHosts } from './desktop/hosts/open.ts'
import { diagnostics } from './desktop/diagnostics.ts'
import { Journal } from './desktop/journal.ts'
import { LocalCluster, localHandlers } from './desktop/local-cluster.ts'
import { gatewayHandlers } from './desktop/local-gateway.ts'
import { menuTemplate } from './desktop/menu.ts'
import { watchNotifications, type NotificationPorts } from './desktop/notifications.ts'
import { ProfileStore } from './desktop/profiles.ts'
import { sessionHandlers } from './desktop/session-windows.ts'
import { shippedAgent } from './desktop/shipped.ts'
import { trayNotice, hasTray, trayOf } from './desktop/tray.ts'
import { uploadHandlers } from './desktop/uploads.ts'
import { Vault, vaultHandlers } from './desktop/vault.ts'
import {
  allowsPermission,
  consoleOrigin,
  consoleScheme,
  guardNavigation,
  windowOptions,
} from './desktop/window-policy.ts'
import * as app from './electron/app.ts'
import { dialogs } from './electron/dialogs.ts'
import { ipc } from './electron/ipc.ts'
import { keyring } from './electron/keyring.ts'
import { notify } from './electron/notify.ts'
import { isolatePartition, serveScheme, setPermissions } from './electron/session.ts'
import { openTray } from './electron/tray.ts'
import { type AppWindow, openWindow } from './electron/window.ts'

/** The bundle runs as main/out/index.js. */
const here = import.meta.dirname
const consoleFolder = path.join(here, '../../renderer/dist')
/** The directories with agent packages: in an installed app, and in a checkout. */
const agents = [path.join(here, '../../../agents'), path.join(here, '../../dist')]

async function start(): Promise<void> {
  await app.whenReady()
  // The same as appId in electron-builder.yml.
  if (process.platform === 'win32') app.setAppId('io.github.submarine-docker-cluster.console')
  const parts = await openParts()
  const { store, vault, cluster, local, journal } = parts
  const hosts = openHosts(app.dataFolder(), agents, store, cluster)
  const bridge: Handlers = {
    ...createConnections(store, cluster, dialogs, local),
    ...vaultHandlers(vault),
    ...uploadHandlers(process.env),
    ...localHandlers(local),
    ...hostHandlers(hosts),
    ...gatewayHandlers(cluster),
    ...sessionHandlers(cluster, { ...dialogs, openWindow, isolatePartition }),
  }
  serveBridge(ipc, bridge)
  const proxy = createApiProxy(cluster, () => learnMembers(store, cluster), journal.write)
  serveScheme('app', createConsoleHandler(consoleFolder, proxy))
  setPermissions(allowsPermission)

  const openOutside = (url: string) => void bridge['links.open']({ url }).catch(() => undefined)
  const preload = path.join(here, 'preload.cjs')
  const window = openWindow(windowOptions({ preload }), guardNavigation, openOutside)
  const go = (page: string) => {
    window.load(consoleOrigin + page)
    window.toFront()
  }
  // Disconnecting closes the windows of sessions, which must not outlive the console.
  window.onClosed(() => cluster.select(undefined))
  app.onAllWindowsClosed(app.quit)
  app.onActivate(window.toFront)
  const hide = () => {
    window.hide()
    showTrayNoticeOnce(window)
  }
  hideOnClose(
    { ...window, onQuitting: app.onQuitting, hide },
    hasTray(process.platform, process.env['XDG_CURRENT_DESKTOP']),
  )
  app.onQuit(() => Promise.allSettled([vault.saved(), local.stop()]))
  setUpMenu(parts, window, go)
  watchNotifications(cluster, notificationPorts(parts, window, go))
  app.onSecondStart(window.toFront)

  const starts = await local.startIfSelected()
  if (hosts.isCreating) return go('/create')
  go(starts || !cluster.profile || vault.protection === 'locked' ? '/connect' : '/')
}

/** A marker file records that the notice has been shown. */
function showTrayNoticeOnce(window: AppWindow): void {
  writeFile(path.join(app.dataFolder(), 'tray-notice-shown'), '', { flag: 'wx' }).then(
    () => notify(trayNotice, window.toFront),
    () => undefined,
  )
}

type Parts = Awaited<ReturnType<typeof openParts>>

/** Opens the app's saved state, the selected cluster and the bundled agent. */
async function openParts() {
  const file = (name: string) => path.join(app.dataFolder(), name)
  const journal = new Journal(file('desktop.log'))
  journal.write(`started, version ${app.version()}`)
  const store = await ProfileStore.open(file('connections.json'))
  const vault = await Vault.open(file('logins.json'), keyring)
  const cluster = new CurrentCluster(vault, journal.write)
  cluster.select(store.current)
  const resources = app.isDevelopment() ? undefined : app.resources()
  const program = shippedAgent(resources, path.join(here, '../..'))
  const local = new LocalCluster({
    program,
    folder: file('this-computer'),
    store,
    cluster,
    note: journal.write,
  })
  return { journal, store, vault, cluster, local }
}

function setUpMenu(parts: Parts, window: AppWindow, go: (page: string) => void): void {
  const versions = { app: app.version(), ...process.versions }
  const saveDiagnostics = async () => {
    const file = await dialogs.askWhereToSave('submarine-diagnostics.txt')
    if (file) await writeFile(file, await diagnostics({ ...parts, versions }), { mode: 0o600 })
    window.toFront()
  }
  const actions = {
    connections: () => go('/connect'),
    saveDiagnostics: () => void saveDiagnostics().catch(parts.journal.write),
  }
  app.setMenu(menuTemplate(actions, app.isDevelopment()))
}

/** Shows the connection status in the tray, and notifications while the window does not have focus. */
function notificationPorts(parts: Parts, window: AppWindow, go: (page: string) => void): NotificationPorts {
  const { cluster, journal } = parts
  const actions = { open: window.toFront, connections: () => go('/connect'), quit: app.quit }
  const tray = openTray(path.join(here, 'tray.png'), window.toFront)
  return {
    notify: (notification) => {
      if (!window.isFocused()) notify(notification, () => go(notification.page))
    },
    setStatus: (status) => {
      const name = cluster.profile?.name
      journal.write(`${name ?? 'no cluster'}: ${status}`)
      const { tooltip, menu } = trayOf(status, name, actions)
      tray.show(tooltip, menu)
    },
  }
}

if (app.prepareApp(consoleScheme)) start().catch(app.fail)
else app.quit()
