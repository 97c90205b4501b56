import { access, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkThisComputer } from '../client/this-computer.ts'
import { type Handlers, serveBridge } from './bridge/serve.ts'
import { createApiProxy } from './desktop/api-proxy.ts'
import { hideOnClose } from './desktop/closing.ts'
import { createConnections, learnMembers } from './desktop/connections.ts'
import { createConsoleHandler } from './desktop/console-handler.ts'
import { CurrentCluster } from './desktop/current-cluster.ts'
import { hostHandlers } from './desktop/hosts/handlers.ts'
import { openHosts } from './desktop/hosts/open.ts'
import { diagnostics } from './desktop/diagnostics.ts'
import { Downloads } from './desktop/downloads/downloads.ts'
import { causeText, createReport, type Report } from './desktop/failures.ts'
import { saveFromSession } from './desktop/downloads/session.ts'
import { Journal } from './desktop/journal.ts'
import { linkHandlers } from './desktop/links.ts'
import { LocalCluster, localHandlers } from './desktop/local-cluster.ts'
import { gatewayHandlers } from './desktop/local-gateway.ts'
import { adoptLoginShell } from './desktop/login-shell.ts'
import { menuTemplate } from './desktop/menu.ts'
import { setLanguage } from './desktop/menu-text.ts'
import { watchNotifications, type NotificationPorts } from './desktop/notifications.ts'
import { openVault } from './desktop/open-vault.ts'
import { equipWindow, focusedPage } from './desktop/page-actions.ts'
import { ProfileStore } from './desktop/profiles.ts'
import { sessionHandlers } from './desktop/session-windows.ts'
import { shippedAgent } from './desktop/shipped.ts'
import { trayNotice, hasTray, trayOf } from './desktop/tray.ts'
import { uploadHandlers } from './desktop/uploads.ts'
import { vaultHandlers } from './desktop/vault.ts'
import {
  allowsPermission,
  consoleOrigin,
  consoleScheme,
  guardNavigation,
  isConsole,
  windowOptions,
} from './desktop/window-policy.ts'
import { rememberBounds } from './desktop/window-bounds.ts'
import { type AppWindow, supervised } from './desktop/window.ts'
import * as app from './electron/app.ts'
import { dialogs } from './electron/dialogs.ts'
import { ipc } from './electron/ipc.ts'
import { keyring } from './electron/keyring.ts'
import { notify } from './electron/notify.ts'
import { pageTools } from './electron/page-tools.ts'
import { isolatePartition, serveScheme, setPermissions } from './electron/session.ts'
import { openTray } from './electron/tray.ts'
import { createWindow } from './electron/window.ts'

/** The bundle runs as main/out/index.js. */
const here = import.meta.dirname
const consoleFolder = path.join(here, '../../renderer/dist')
/** An installed app ships agent packages, and a checkout builds them. */
const agents = app.isDevelopment()
  ? { checkout: path.join(here, '../..') }
  : { shipped: path.join(here, '../../../agents') }
const dataFile = (name: string) => path.join(app.dataFolder(), name)

async function start(): Promise<void> {
  await app.whenReady()
  // The same as appId in electron-builder.yml.
  if (process.platform === 'win32') app.setAppId('io.github.submarine-docker-cluster.console')
  const journal = new Journal(dataFile('desktop.log'))
  journal.write(`started, version ${app.version()}`)
  const report = createReport(journal.write, dialogs.showError)
  for (const event of ['uncaughtException', 'unhandledRejection'])
    process.on(event, (error: unknown) =>
      report('An unexpected error occurred. If the app misbehaves, restart it.', error),
    )
  await access(path.join(consoleFolder, 'index.html'))
  setPermissions(allowsPermission)

  const links = linkHandlers(dialogs)
  const openInBrowser = (url: string) =>
    void links['links.open']({ url }).catch((error: unknown) => report('The link was not opened.', error))
  const shellReady = adoptLoginShell(process.env, report)
  setLanguage(pageTools.locale())
  const openWindow = (...[options, guard, onLink]: Parameters<typeof createWindow>) => {
    const created = createWindow(options, guard, onLink)
    const kind = options.webPreferences?.partition ? 'session' : 'console'
    rememberBounds(created.native, dataFile(`${kind}-window.json`), pageTools.workAreas, kind === 'console')
    equipWindow(created.native, pageTools, { open: onLink, profile: () => store.current })
    return supervised(created, journal.write)
  }
  // The window comes first, because the keyring can take any time.
  const window = openConsole(openWindow, openInBrowser, (url) => {
    // A foreign frame's link can arrive here. With a name, nothing is requested before the user has agreed to save it.
    void parts.downloads.start({ url, name: path.posix.basename(url.replace(/[?#].*/, '')) || 'download' })
  })
  app.onSecondStart(window.toFront)
  const parts = await openParts(journal, window, report)
  const { store, cluster, local, vault } = parts
  const hosts = openHosts(app.dataFolder(), { agents, version: app.version(), shellReady }, store, cluster)
  const proxy = createApiProxy(cluster, () => learnMembers(store, cluster), journal.write)
  window.webContents.on('did-navigate', () => proxy.uploads.cancelAll())
  const scratch = dataFile('session-downloads')
  await rm(scratch, { recursive: true, force: true })
  const onDownload = (item: Parameters<typeof saveFromSession>[0]) =>
    void saveFromSession(item, parts.downloads, scratch).catch(journal.write)
  const bridge: Handlers = {
    ...createConnections(store, cluster, local),
    ...links,
    ...vaultHandlers(vault),
    ...uploadHandlers(process.env, proxy.uploads),
    ...parts.downloads.handlers,
    ...localHandlers(local),
    ...hostHandlers(hosts),
    ...gatewayHandlers(cluster),
    'doctor.check': async (ports) => ({ results: await checkThisComputer(cluster.login().transport, ports) }),
    'menu.language': async ({ language }) => {
      if (setLanguage(language)) showMenu()
      return {}
    },
    ...sessionHandlers(cluster, { openWindow, openInBrowser, isolatePartition, onDownload }),
  }
  serveBridge(ipc, bridge)
  serveScheme('app', createConsoleHandler(consoleFolder, proxy))
  const showMenu = joinDesktop(parts, window)
  if (store.current?.ssh) await shellReady()

  const starts = await local
    .startIfSelected()
    .catch((error: unknown) => report('The local cluster failed to start.', error))
  const page = starts || !cluster.profile || vault.protection === 'locked' ? '/connect' : '/'
  window.load(consoleOrigin + (hosts.isCreating ? '/create' : page))
}

/** Opens the console's window. A link that asks for a new tab opens in this window, as a download, or in the browser. */
function openConsole(
  openWindow: (...args: Parameters<typeof createWindow>) => AppWindow,
  openInBrowser: (url: string) => void,
  download: (path: string) => void,
): AppWindow {
  const window = openWindow(
    windowOptions({ preload: path.join(here, 'preload.cjs') }),
    guardNavigation,
    (url) => {
      if (!isConsole(url)) openInBrowser(url)
      else if (url.startsWith(`${consoleOrigin}/api/`)) download(url.slice(consoleOrigin.length))
      else window.load(url)
    },
  )
  return window
}

/** Sets up the menu, the tray, notifications and quitting. Returns a function that rebuilds the menu. */
function joinDesktop(parts: Parts, window: AppWindow): () => void {
  const { cluster, vault, local, downloads } = parts
  const go = (page: string) => {
    window.load(consoleOrigin + page)
    window.toFront()
  }
  window.onClosed(() => void downloads.cancelAll())
  // Disconnecting closes the windows of sessions, which must not outlive the console.
  window.onClosed(() => cluster.select(undefined))
  app.onAllWindowsClosed(app.quit)
  app.onActivate(window.toFront)
  const hide = () => {
    window.hide()
    showTrayNoticeOnce(window)
  }
  hideOnClose(
    { ...window, onQuitting: app.onQuitting, hide, downloadCount: () => downloads.count },
    hasTray(process.platform, process.env['XDG_CURRENT_DESKTOP']),
  )
  // A keyring that hangs must not keep the app alive without a window.
  app.onQuit(() =>
    Promise.allSettled([Promise.race([vault.saved(), sleep(5000)]), local.stop(), downloads.cancelAll()]),
  )
  setUpMenu(parts, window, go)
  watchNotifications(cluster, notificationPorts(parts, window, go))
  return () => setUpMenu(parts, window, go)
}

/** A marker file records that the notice has been shown. */
function showTrayNoticeOnce(window: AppWindow): void {
  writeFile(dataFile('tray-notice-shown'), '', { flag: 'wx' }).then(
    () => notify(trayNotice, window.toFront),
    () => undefined,
  )
}

type Parts = Awaited<ReturnType<typeof openParts>>

/** Opens the app's saved state, the selected cluster and the bundled agent. */
async function openParts(journal: Journal, window: AppWindow, report: Report) {
  const store = await ProfileStore.open(dataFile('connections.json'), report)
  const vault = await openVault(dataFile('logins.json'), keyring, window, report)
  const cluster = new CurrentCluster(vault, journal.write)
  cluster.select(store.current)
  const resources = app.isDevelopment() ? undefined : app.resources()
  const program = shippedAgent(resources, path.join(here, '../..'))
  const local = new LocalCluster({
    program,
    folder: dataFile('this-computer'),
    store,
    cluster,
    note: journal.write,
  })
  const downloads = new Downloads(cluster, { askWhereToSave: dialogs.askWhereToSave, report })
  return { journal, report, store, vault, cluster, local, downloads }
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
    page: focusedPage,
    saveDiagnostics: () =>
      void saveDiagnostics().catch((error: unknown) =>
        parts.report('The diagnostics were not saved.', error),
      ),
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
      // Electron can report a minimized or hidden window as focused (electron#9744, electron#3601).
      const isSeen = window.isFocused() && window.isVisible() && !window.isMinimized()
      if (!isSeen) notify(notification, () => go(notification.page))
    },
    setStatus: (status) => {
      const name = cluster.profile?.name
      journal.write(`${name ?? 'no cluster'}: ${status}`)
      const { tooltip, menu } = trayOf(status, name, actions)
      tray.show(tooltip, menu)
    },
  }
}

if (app.prepareApp(consoleScheme)) start().catch((error: unknown) => app.fail(causeText(error)))
else app.quit()
