// Runs the desktop app in Electron or its test double, and exposes the window as a Playwright page.
import { type ChildProcess, spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { chown, mkdir, readdir, readFile, readlink } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { type Browser, chromium as engine, type Page } from 'playwright'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const register = new URL('electron-double/register.js', import.meta.url).href

export interface AppOptions {
  /** The user data directory. Reuse it to simulate a restart. */
  readonly home: string
  /** Electron's binary; default: the double. */
  readonly electron?: string
  /** Whether `electron` is a packaged app, which contains its own code. */
  readonly isPackaged?: boolean
  /** Whether to return as soon as the window exists, without waiting for the console. */
  readonly early?: boolean
  readonly args?: readonly string[]
  readonly env?: NodeJS.ProcessEnv
}

export class DesktopApp {
  readonly page: Page
  /** The dialogs that the double has shown, including those from before `start` returned. */
  readonly dialogs: readonly unknown[]
  readonly #process: ChildProcess
  readonly #browser: Browser
  readonly #events = new EventEmitter()
  readonly #stderrLines: string[]

  private constructor(
    child: ChildProcess,
    browser: Browser,
    page: Page,
    stderrLines: string[],
    dialogs: unknown[],
  ) {
    this.dialogs = dialogs
    this.#process = child
    this.#browser = browser
    this.page = page
    this.#stderrLines = stderrLines
    child.on('message', ({ what, detail }: { what: string; detail: unknown }) =>
      this.#events.emit(what, detail),
    )
  }

  static async start({
    home,
    electron,
    isPackaged,
    early,
    args = [],
    env = {},
  }: AppOptions): Promise<DesktopApp> {
    const program = electron
      ? [electron, ...(isPackaged ? [] : [root])]
      : [process.execPath, '--import', register, path.join(root, 'main/out/index.js')]
    const all = [...program.slice(1), '--remote-debugging-port=0', `--user-data-dir=${home}`, ...args]
    // Chromium's sandbox does not run as root.
    const nobody = electron && process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : undefined
    await mkdir(home, { recursive: true })
    if (nobody) await chown(home, nobody.uid, nobody.gid)
    const child = spawn(program[0] ?? '', all, {
      ...nobody,
      env: { ...process.env, ...(nobody && { HOME: home }), ...env },
      stdio: ['ignore', 'inherit', 'pipe', electron ? 'ignore' : 'ipc'],
    })
    const dialogs: unknown[] = []
    child.on(
      'message',
      ({ what, detail }: { what: string; detail: unknown }) => what === 'asked' && dialogs.push(detail),
    )
    const stderrLines: string[] = []
    const listening = Promise.withResolvers<string>()
    createInterface({ input: child.stderr as NodeJS.ReadableStream }).on('line', (line) => {
      stderrLines.push(line)
      const [, address] = /^DevTools listening on (ws:\S+)/.exec(line) ?? []
      if (address) listening.resolve(address)
    })
    child.once('close', (code) =>
      listening.reject(new Error(`it ended with ${code}:\n${stderrLines.join('\n')}`)),
    )
    const browser = await engine.connectOverCDP(await listening.promise)
    const [context] = browser.contexts()
    const page = context?.pages()[0] ?? (await context?.waitForEvent('page'))
    if (!page) throw new Error('it has no window')
    page.setDefaultTimeout(20_000)
    // Without a listener, Playwright would dismiss dialogs before the app handles them.
    page.on('dialog', () => undefined)
    const app = new DesktopApp(child, browser, page, stderrLines, dialogs)
    if (early) return app
    // The load event may have fired before Playwright connected.
    await page.waitForURL(/^(app|https):\/\/console\//, { waitUntil: 'commit' })
    await page.evaluate(
      "new Promise((loaded) => document.readyState === 'complete' ? loaded() : addEventListener('load', () => loaded()))",
    )
    return app
  }

  /** Clicks the button that opens a session, and returns the new window. */
  async openSession(name: string): Promise<Page> {
    const [window] = await Promise.all([
      this.page.context().waitForEvent('page'),
      this.page.getByRole('button', { name }).click(),
    ])
    return window.on('dialog', () => undefined)
  }

  /** The app's stderr so far. */
  get said(): string {
    return this.#stderrLines.join('\n')
  }

  /** Waits for the next desktop event of this type from the double, such as a notification. */
  async told(what: string): Promise<unknown> {
    const [detail] = (await once(this.#events, what, { signal: AbortSignal.timeout(20_000) })) as unknown[]
    return detail
  }

  /** Simulates a user action outside the page, such as a menu click. Works only with the double. */
  person(
    what:
      | 'answer'
      | 'choose'
      | 'click'
      | 'close'
      | 'decide'
      | 'look away'
      | 'second-instance'
      | 'minimize'
      | 'reject'
      | 'fail loads',
    detail?: unknown,
  ): void {
    this.#process.send([what, detail])
  }

  /** Returns the socket inodes of the app's connections to these local ports. */
  async connectionsTo(ports: readonly number[]): Promise<Set<string>> {
    const established = '01'
    const wanted = new Set(ports.map((port) => port.toString(16).toUpperCase().padStart(4, '0')))
    const inodes = await this.#sockets()
    const lines = (await readFile('/proc/net/tcp', 'utf8')).trim().split('\n').slice(1)
    const found = lines
      .map((line) => line.trim().split(/\s+/))
      .filter(
        ([, , remote = '', state, , , , , , inode = '']) =>
          state === established && wanted.has(remote.slice(-4)) && inodes.has(inode),
      )
    return new Set(found.map((fields) => fields[9] ?? ''))
  }

  async #sockets(): Promise<Set<string>> {
    const directory = `/proc/${this.#process.pid}/fd`
    const links = (await readdir(directory)).map((name) =>
      readlink(path.join(directory, name)).catch(() => ''),
    )
    return new Set((await Promise.all(links)).map((link) => /^socket:\[(\d+)\]$/.exec(link)?.[1] ?? ''))
  }

  /** Waits for the app to exit on its own. */
  async gone(): Promise<void> {
    if (this.#process.exitCode === null)
      await once(this.#process, 'exit', { signal: AbortSignal.timeout(20_000) })
  }

  async stop(): Promise<void> {
    await this.#browser.close()
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return
    const gone = once(this.#process, 'exit')
    this.#process.kill()
    await gone
  }
}
