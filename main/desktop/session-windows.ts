// Notebooks and TensorBoard run their users' scripts, so each opens in an isolated window. The window loads a loopback port
// that works like `submarine port-forward`: this process verifies TLS, and the gateway checks the window's cookie.
import { randomUUID } from 'node:crypto'
import { createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { portForwardProtocol } from '../../contract/api/port-forward.ts'
import type { HandlersOf } from '../bridge/serve.ts'
import type { isolatePartition } from '../electron/session.ts'
import type { createWindow } from '../electron/window.ts'
import { clientOf } from './client.ts'
import { clipboardPolicy } from './clipboard.ts'
import { confirmLeaving } from './closing.ts'
import type { CurrentCluster, Login } from './current-cluster.ts'
import { listenOnLoopback } from './loopback.ts'
import { allowsSessionRequest, windowOptions } from './window-policy.ts'
import type { AppWindow } from './window.ts'

interface Desktop {
  readonly openWindow: (...args: Parameters<typeof createWindow>) => AppWindow
  readonly openInBrowser: (url: string) => void
  readonly isolatePartition: typeof isolatePartition
  readonly onDownload: Parameters<typeof isolatePartition>[3]
}

/** Electron has no pop-up blocker. */
const maxWindows = 10

export const sessionHandlers = (cluster: CurrentCluster, desktop: Desktop): HandlersOf<'sessions'> => ({
  'sessions.open': async ({ session, ...body }) => {
    const login = cluster.login()
    const client = clientOf(login.transport, login.token)
    const { url } = await client.call('sessions.open', { params: { session }, body })
    const { tasks } = await client.call('experiments.get', { params: { experiment: session } })
    const closed = new AbortController()
    login.ended.throwIfAborted()
    login.ended.addEventListener('abort', () => closed.abort(), { signal: closed.signal })
    const server = createServer({ noDelay: true }, (socket) => void tunnel(login, tasks[0]?.id ?? '', socket))
    const origin = await listenOnLoopback(server, closed.signal)
    openIsolated(desktop, new URL(origin + new URL(url).pathname), closed)
    return {}
  },
})

/** Connects a local socket to a session. Never throws. */
export async function tunnel({ transport, token, ended: signal }: Login, task: string, socket: Socket) {
  try {
    const origin = await transport.findAgent(signal)
    const remote = await transport.pool.request(origin, `/gateway/tasks/${task}/ports/session`, {
      headers: { authorization: `Bearer ${token}`, connection: 'upgrade', upgrade: portForwardProtocol },
      timeoutMs: 120_000,
    })
    if (remote.statusCode !== 101) {
      remote.destroy()
      throw new Error(`HTTP ${remote.statusCode}`)
    }
    // With a closed socket, `pipeline` throws and leaves the other one open.
    if (socket.destroyed) return void remote.socket.destroy()
    pipeline(socket, remote.socket, socket, () => undefined)
  } catch {
    const head = 'HTTP/1.1 502 Bad Gateway\r\ncontent-type: text/plain\r\n\r\n'
    socket.resume().end(`${head}The session has ended or is unreachable. Check its state in the console.`)
  }
}

/** Opens `link` in a new partition. `closed` closes all its windows, and is aborted when the last one closes. */
function openIsolated(desktop: Desktop, link: URL, closed: AbortController): void {
  // Without the prefix "persist:", nothing is written to disk.
  const partition = randomUUID()
  const clipboard = clipboardPolicy()
  const clear = desktop.isolatePartition(
    partition,
    (url) => allowsSessionRequest(url, link.host),
    clipboard,
    desktop.onDownload,
  )
  const isOwn = (url: string) => url.startsWith(`${link.origin}/`)
  const windows = new Set<{ destroy(): void }>()
  closed.signal.addEventListener('abort', () => {
    for (const window of windows) window.destroy()
    clear()
  })

  function open(url: string): void {
    if (!isOwn(url)) return desktop.openInBrowser(url)
    if (windows.size >= maxWindows) return
    const window = desktop.openWindow(
      windowOptions({ partition }),
      (event) => void (event.isMainFrame && !isOwn(event.url) && event.preventDefault()),
      open,
    )
    windows.add(window)
    clipboard.watch(window)
    confirmLeaving(window, 'Unsaved changes will be lost.')
    window.onClosed(() => windows.delete(window) && !windows.size && closed.abort())
    window.load(url)
  }
  open(link.href)
}
