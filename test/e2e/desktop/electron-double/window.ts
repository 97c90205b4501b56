// A double of BrowserWindow and ipcMain: the window is a page of Chromium.
import { EventEmitter } from 'node:events'
import { readFile } from 'node:fs/promises'
import { type BrowserContext, type CDPSession, chromium as engine, type Dialog, type Page } from 'playwright'
import { chromium } from '../../../setup/needs.ts'
import { app, person, tell } from './app.ts'
import { type Handler, serveScheme, toApp, toChromium } from './scheme.ts'
import { session } from './session.ts'

interface Preferences {
  preload?: string
  partition?: string
}

type Listener = (event: unknown, argument: unknown) => Promise<unknown>
const channels = new Map<string, Listener>()
export const ipcMain = { handle: (name: string, listener: Listener) => void channels.set(name, listener) }

let scheme: Handler
export const protocol = {
  registerSchemesAsPrivileged: () => undefined,
  handle: (_: string, handler: Handler) => void (scheme = handler),
}

class WebContents extends EventEmitter {
  reload = () => tell('reloaded')
  downloadURL = (url: string) => tell('download', url)
  openHandler: (details: { url: string }) => unknown = () => undefined
  setWindowOpenHandler = (handler: typeof this.openHandler) => void (this.openHandler = handler)
}

export class BrowserWindow extends EventEmitter {
  static readonly #all = new Set<BrowserWindow>()
  static getAllWindows = () => [...this.#all]

  readonly webContents = new WebContents()
  readonly #devtools: Promise<CDPSession>
  #page: Page | undefined
  /** The URL that the app itself is loading. Electron emits no will-navigate for it (electron.d.ts). */
  #loading = ''
  #focused = false
  #minimized = false
  /** The network error that the next loads fail with. */
  #failure: 'ConnectionReset' | 'Aborted' | undefined

  constructor(options: { webPreferences: Preferences }) {
    super()
    BrowserWindow.#all.add(this)
    person.on('close', () => void this.close())
    person.on('look away', () => (this.#focused = false))
    person.on('minimize', () => (this.#minimized = true))
    person.on(
      'fail loads',
      (reason?: 'ConnectionReset' | 'Aborted' | null) => (this.#failure = reason ?? undefined),
    )
    this.#devtools = this.#open(options.webPreferences)
  }

  async #open({ preload, partition }: Preferences): Promise<CDPSession> {
    const own = partition ? session.fromPartition(partition) : session.defaultSession
    const isFirst = !session.defaultSession.context
    const main = await (session.defaultSession.context ??= serveScheme((request) => scheme(request)).then(
      startChromium,
    ))
    const context = await (own.context ??= main.browser()!.newContext())
    const page = isFirst ? context.pages()[0]! : await context.newPage()
    page.on('popup', (popup) => void popup.close())
    if (partition) page.on('download', (file) => void file.path().then((path) => tell('downloaded', path)))
    this.#page = page
    page.on('crash', () =>
      this.webContents.emit('render-process-gone', {}, { reason: 'crashed', exitCode: 1 }),
    )
    page.on('dialog', (dialog) => void this.#asksToStay(dialog))
    if (preload)
      await page.exposeBinding('toMain', ({ frame }, channel: string, argument: unknown) => {
        const senderFrame = { url: toApp(frame.url()), parent: frame.parentFrame() }
        return channels.get(channel)?.({ senderFrame }, argument)
      })
    if (preload) await page.addInitScript(inPage(await readFile(preload, 'utf8')))
    const devtools = await page.context().newCDPSession(page)
    const { frameTree } = await devtools.send('Page.getFrameTree')
    devtools.on('Page.windowOpen', ({ url }) => this.webContents.openHandler({ url: toApp(url) }))
    devtools.on('Fetch.requestPaused', ({ requestId, request, frameId, resourceType }) => {
      let isStopped = resourceType === 'Document' && this.#stops(request.url, frameId === frameTree.frame.id)
      own.filter(request, ({ cancel }) => (isStopped ||= cancel))
      const sent =
        isStopped || this.#failure
          ? devtools.send('Fetch.failRequest', { requestId, errorReason: this.#failure ?? 'Aborted' })
          : devtools.send('Fetch.continueRequest', { requestId })
      // The page may have closed.
      sent.catch(() => undefined)
    })
    await devtools.send('Page.enable')
    await devtools.send('Fetch.enable', { patterns: [partition ? {} : { resourceType: 'Document' }] })
    return devtools
  }

  /** Returns whether the app blocks a frame's navigation to this URL. */
  #stops(url: string, isTop: boolean): boolean {
    let stopped = false
    const event = { url: toApp(url), isMainFrame: isTop, preventDefault: () => (stopped = true) }
    const isOwn = this.#loading === url
    this.#loading = ''
    if (!isOwn && isTop) this.webContents.emit('will-navigate', event)
    if (!isOwn) this.webContents.emit('will-frame-navigate', event)
    return stopped
  }

  async loadURL(url: string): Promise<void> {
    const devtools = await this.#devtools
    this.#loading = toChromium(url)
    const { errorText } = await devtools.send('Page.navigate', { url: this.#loading })
    if (!errorText) return
    // electron.d.ts, loadURL: "rejects if the page fails to load (see `did-fail-load`)".
    const name = errorText.replace('net::', '')
    this.webContents.emit('did-fail-load', {}, name === 'ERR_ABORTED' ? -3 : -101, name, url, true)
    tell('load failed', name)
    throw new Error(name)
  }

  /**
   * electron.d.ts, will-prevent-unload: "Emitted when a `beforeunload` event handler is attempting to cancel a page unload. Calling
   * `event.preventDefault()` will ignore the `beforeunload` event handler". Electron shows no prompt of its own.
   */
  async #asksToStay(dialog: Dialog): Promise<void> {
    let leaves = false
    if (dialog.type() === 'beforeunload')
      this.webContents.emit('will-prevent-unload', { preventDefault: () => (leaves = true) })
    await (leaves ? dialog.accept() : dialog.dismiss())
    if (leaves) return
    // Chromium ignores further close requests until the page has processed the cancellation.
    await this.#page?.evaluate('new Promise((done) => setTimeout(done))')
    this.emit('double-stays')
    tell('stays')
  }

  /**
   * electron.d.ts, close: "emitted before the `beforeunload` and `unload` event of the DOM. Calling `event.preventDefault()` will
   * cancel the close". Returns whether the window closed.
   */
  async closes(): Promise<boolean> {
    if (!BrowserWindow.#all.has(this)) return true
    let stays = false
    this.emit('close', { preventDefault: () => (stays = true) })
    if (stays) return false
    await this.#devtools
    const closed = new Promise<boolean>((resolve) => {
      this.#page?.once('close', () => resolve(true))
      this.once('double-stays', () => resolve(false))
    })
    await this.#page?.close({ runBeforeUnload: true })
    if (!(await closed)) return false
    this.destroy()
    return true
  }

  /** Closes the window without asking its page. */
  destroy(): void {
    if (!BrowserWindow.#all.delete(this)) return
    void this.#devtools.then(() => this.#page?.close())
    this.emit('closed')
    if (!BrowserWindow.#all.size && !app.isQuitting) app.emit('window-all-closed')
  }

  async close(): Promise<void> {
    await this.closes()
  }
  /** electron.d.ts, show: "Shows and gives focus to the window". */
  show = () => {
    this.#focused = true
    tell('shown')
  }
  hide = () => {
    this.#focused = false
    tell('hidden')
  }
  restore = () => {
    this.#minimized = false
    tell('restored')
  }
  focus = () => void (this.#focused = true)
  isMinimized = () => this.#minimized
  isDestroyed = () => !BrowserWindow.#all.has(this)
  isFocused = () => this.#focused
}

async function startChromium(args: readonly string[]): Promise<BrowserContext> {
  const home = app.getPath('userData')
  const context = await engine.launchPersistentContext(home, {
    executablePath: chromium(),
    viewport: null,
    args: ['--no-sandbox', '--disable-gpu', '--disable-quic', '--remote-debugging-port=0', ...args],
    ignoreDefaultArgs: ['--disable-popup-blocking'],
    handleSIGTERM: false,
  })
  // Electron prints the same line, which lets the parent process attach to the page.
  const [port, address] = (await readFile(`${home}/DevToolsActivePort`, 'utf8')).split('\n')
  console.error(`DevTools listening on ws://127.0.0.1:${port}${address}`)
  return context
}

/** Returns a script that runs first in each frame, and defines only the globals that the preload exposes. */
const inPage = (preload: string) => `{
  const { toMain } = window
  delete window.toMain
  const exposeInMainWorld = (name, api) =>
    Object.defineProperty(window, name, { value: Object.freeze(api), enumerable: true })
  const webUtils = { getPathForFile: () => '' }
  const electron = { contextBridge: { exposeInMainWorld }, ipcRenderer: { invoke: toMain }, webUtils }
  const require = (name) => {
    if (name === 'electron') return electron
    throw new Error('a sandboxed preload has no ' + name)
  }
  void ((require) => {${preload}\n})(require)
}`
