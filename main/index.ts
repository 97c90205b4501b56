import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { type Handlers, serveBridge } from './bridge/serve.ts'
import { createApiProxy } from './desktop/api-proxy.ts'
import { stayWhenClosed } from './desktop/closing.ts'
import { createConnections, learnMembers, turning } from './desktop/connections.ts'
import { createConsoleHandler } from './desktop/console-handler.ts'
import { CurrentCluster } from './desktop/current-cluster.ts'
import { hostHandlers } from './desktop/hosts/handlers.ts'
import { openHosts } from './desktop/hosts/open.ts'
import { followLink, holdLinks, linkIn, linkScheme } from './desktop/deep-links.ts'
import { diagnostics } from './desktop/diagnostics.ts'
import { Journal } from './desktop/journal.ts'
import { LocalCluster, localHandlers } from './desktop/local-cluster.ts'
import { menuTemplate } from './desktop/menu.ts'
import { followNews, type News, type NewsPorts } from './desktop/news.ts'
import { ProfileStore } from './desktop/profiles.ts'
import { shippedWith } from './desktop/shipped.ts'
import { goesOn, hasTray, trayOf } from './desktop/tray.ts'
import { newerVersions, updateHandlers } from './desktop/update.ts'
import { Vault, vaultHandlers } from './desktop/vault.ts'
import {
  allowsPermission,
  consoleOrigin,
  consoleScheme,
  guardNavigation,
  windowOptions,
} from './desktop/window-policy.ts'
import * as app from './electron/app.ts'
import { desk } from './electron/desk.ts'
import { ipc } from './electron/ipc.ts'
import { keyring } from './electron/keyring.ts'
import { notify } from './electron/notify.ts'
import { serveScheme, setPermissions } from './electron/session.ts'
import { openTray } from './electron/tray.ts'
import { type ConsoleWindow, openWindow } from './electron/window.ts'

/** Built, this file is main/out/index.js. */
const here = import.meta.dirname
const consoleFolder = path.join(here, '../../renderer/dist')
/** Agents for hosts lie beside the packed app, or where `npm run package:agent` puts them. */
const agents = [path.join(here, '../../../agents'), path.join(here, '../../dist')]

/** Must run before any await: macOS delivers the launching link before the app is ready. */
const takeLinks = holdLinks(app.onLink)

async function start(): Promise<void> {
  await app.whenReady()
  const parts = await openParts()
  const { store, vault, cluster, local, installed, journal } = parts
  const hosts = openHosts(app.dataFolder(), agents, store, cluster)
  const turnTo = turning(store, cluster, local)
  const bridge: Handlers = {
    ...createConnections(store, cluster, desk, turnTo),
    ...vaultHandlers(vault),
    ...localHandlers(local),
    ...updateHandlers(cluster, installed, app.downloadsFolder()),
    ...hostHandlers(hosts),
  }
  serveBridge(ipc, bridge)
  const proxy = createApiProxy(cluster, () => learnMembers(store, cluster), journal.write)
  serveScheme('app', createConsoleHandler(consoleFolder, proxy))
  setPermissions(allowsPermission)

  const openOutside = (url: string) => void bridge['links.open']({ url }).catch(() => undefined)
  const window = openWindow(windowOptions(path.join(here, 'preload.cjs')), guardNavigation, openOutside)
  const go = (page: string) => {
    window.load(consoleOrigin + page)
    window.toFront()
  }
  app.onAllWindowsClosed(app.quit)
  app.onActivate(window.toFront)
  const hide = () => {
    window.hide()
    showTrayNoticeOnce(window)
  }
  stayWhenClosed(
    { ...window, onQuitting: app.onQuitting, hide },
    hasTray(process.platform, process.env['XDG_CURRENT_DESKTOP']),
  )
  app.onQuit(() => Promise.allSettled([vault.saved(), local.stop()]))
  setUpMenu(parts, window, go)
  followNews(cluster, notificationPorts(parts, bridge, window, go))

  const open = (link: string) => void followLink(link, store.all, { turnTo, go }).catch(journal.write)
  app.onSecondStart((argv) => {
    window.toFront()
    const link = linkIn(argv)
    if (link) open(link)
  })
  const link = takeLinks(open) ?? linkIn(process.argv)
  if (link) return open(link)
  const starts = await local.startIfShown()
  if (hosts.isCreating) return go('/create')
  go(starts || !cluster.profile || vault.protection === 'locked' ? '/connect' : '/')
}

/** A marker file records that the notice has been shown. */
function showTrayNoticeOnce(window: ConsoleWindow): void {
  writeFile(path.join(app.dataFolder(), 'tray-notice-shown'), '', { flag: 'wx' }).then(
    () => notify(goesOn, window.toFront),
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
  await cluster.show(store.current)
  const resources = app.isDevelopment() ? undefined : app.resources()
  const { program, installed } = shippedWith(resources, app.version(), path.join(here, '../..'))
  const local = new LocalCluster({
    program,
    folder: file('this-computer'),
    store,
    cluster,
    note: journal.write,
  })
  return { journal, store, vault, cluster, local, installed }
}

/** Sets the application menu and registers the link scheme. */
function setUpMenu(parts: Parts, window: ConsoleWindow, go: (page: string) => void): void {
  const versions = { app: app.version(), ...process.versions }
  const saveDiagnostics = async () => {
    const file = await desk.askWhereToSave('submarine-diagnostics.txt')
    if (file) await writeFile(file, await diagnostics({ ...parts, versions }), { mode: 0o600 })
    window.toFront()
  }
  const actions = {
    connections: () => go('/connect'),
    saveDiagnostics: () => void saveDiagnostics().catch(parts.journal.write),
  }
  app.setMenu(menuTemplate(actions, app.isDevelopment()))
  if (!app.isDevelopment()) app.openLinksOf(linkScheme)
}

/** Shows the connection status in the tray, and notifications while the window does not have focus. */
function notificationPorts(
  parts: Parts,
  bridge: Handlers,
  window: ConsoleWindow,
  go: (page: string) => void,
): NewsPorts {
  const { cluster, journal } = parts
  const actions = { open: window.toFront, connections: () => go('/connect'), quit: app.quit }
  const tray = openTray(path.join(here, 'tray.png'), window.toFront)
  const tell = (news: News) => notify(news, () => go(news.page))
  const checkForUpdate = newerVersions(bridge, tell)
  return {
    tell: (news) => {
      if (!window.isLookedAt()) tell(news)
    },
    stands: (standing) => {
      const name = cluster.profile?.name
      journal.write(`${name ?? 'no cluster'}: ${standing}`)
      const { tooltip, menu } = trayOf(standing, name, actions)
      tray.show(tooltip, menu)
      if (standing === 'connected') void checkForUpdate().catch(journal.write)
    },
  }
}

if (app.prepareApp(consoleScheme)) start().catch(app.fail)
else app.quit()
