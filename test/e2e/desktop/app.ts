// Runs the desktop app in Electron, as an ordinary user with the sandbox on, and exposes its window as a Playwright page.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync } from 'node:fs'
import { readdir, readFile, readlink } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { type Browser, chromium as engine, type Locator, type Page } from 'playwright'
import { eventually } from '../../cluster/lab.ts'
import { testElectron } from '../../setup/electron.ts'
import { desktopUser, Display, terminate } from './display.ts'

const root = path.join(import.meta.dirname, '../../..')

export interface AppOptions {
  /** The home and user data directory, which is given to `desktopUser`. Reuse it to simulate a restart. */
  readonly home: string
  /** The desktop to run on, which the caller stops. Default: a new one that ends with the app. */
  readonly display?: Display
  /** Electron's binary; default: the test Electron. */
  readonly electron?: string
  /** Whether `electron` is a packaged app, which contains its own code. */
  readonly isPackaged?: boolean
  /** Other directories that the app must reach, even if they lie below a private one. */
  readonly reads?: readonly string[]
  readonly args?: readonly string[]
  readonly env?: NodeJS.ProcessEnv
}

/** Starts the app's process without attaching to it, such as a second instance. */
export function launch(options: AppOptions & { display: Display }): ChildProcess {
  const { home, display, isPackaged, reads = [], args = [], env } = options
  const electron = options.electron ?? path.join(testElectron(), 'electron')
  const command = [electron, ...(isPackaged ? [] : [root]), `--user-data-dir=${home}`, ...args]
  // In a checkout, the local cluster needs `node`.
  const nodeDirectory = path.dirname(process.execPath)
  mkdirSync(home, { recursive: true })
  if (desktopUser) {
    const built = isPackaged ? [] : ['main/out', 'renderer/dist'].map((name) => path.join(root, name))
    // The umask may have made these private.
    execFileSync('chmod', ['-R', 'a+rX', path.join(root, 'package.json'), ...built])
    execFileSync('chown', ['-R', `${desktopUser.uid}:${desktopUser.gid}`, home])
    const script = path.join(import.meta.dirname, 'as-user.sh')
    const directories = [home, path.dirname(electron), nodeDirectory, ...built, ...reads]
    const unshare = ['unshare', '--mount', '--propagation', 'slave']
    command.unshift(...unshare, 'bash', script, String(desktopUser.uid), ...directories, '--')
  }
  const PATH = nodeDirectory + path.delimiter + process.env['PATH']
  return spawn(command[0] ?? '', command.slice(1), {
    cwd: home,
    env: { ...process.env, ...display.env, HOME: home, PATH, ...env },
    stdio: ['ignore', 'inherit', 'pipe'],
  })
}

export class DesktopApp {
  /** The console's window. */
  page!: Page
  readonly display: Display
  readonly #ownsDisplay: boolean
  readonly #process: ChildProcess
  readonly #stderrLines: string[] = []
  readonly #address = Promise.withResolvers<string>()
  #browser: Browser | undefined

  private constructor(options: AppOptions, display: Display) {
    this.display = display
    this.#ownsDisplay = !options.display
    this.#process = launch({
      ...options,
      display,
      args: ['--remote-debugging-port=0', ...(options.args ?? [])],
    })
    createInterface(this.#process.stderr as NodeJS.ReadableStream).on('line', (line) => {
      this.#stderrLines.push(line)
      const [, address] = /^DevTools listening on (ws:\S+)/.exec(line) ?? []
      if (address) this.#address.resolve(address)
    })
    this.#process.once('error', this.#address.reject)
    this.#process.once('close', (code, signal) => this.#address.reject(new Error(`Exit: ${signal ?? code}`)))
  }

  /** Starts the app, and waits until its console has loaded. */
  static async start(options: AppOptions): Promise<DesktopApp> {
    if (!options.electron) testElectron()
    const app = new DesktopApp(options, options.display ?? (await Display.start()))
    try {
      await app.attach()
    } catch (cause) {
      await app.stop()
      throw new Error(`The desktop app did not start. Its output:\n${app.said}`, { cause })
    }
    return app
  }

  /** Connects Playwright, and sets `page`. `start` calls this. */
  async attach(): Promise<void> {
    const address = await this.#address.promise
    // Playwright can hang if it attaches to a window that has not loaded anything yet.
    const targets = `http://${new URL(address).host}/json/list`
    const hasConsole = async () => (await (await fetch(targets)).text()).includes('"app://console/')
    await eventually('the console is in its window', hasConsole, 90)
    this.#browser = await engine.connectOverCDP(address, { timeout: 90_000 })
    const [context] = this.#browser.contexts()
    if (!context) throw new Error('Electron has no browser context.')
    // Without a listener, Playwright would dismiss dialogs before the app handles them.
    context.on('dialog', () => undefined)
    const consolePage = () => context.pages().find((page) => page.url().startsWith('app://console/'))
    await eventually('Playwright sees the console', () => consolePage() !== undefined, 90)
    this.page = consolePage() as Page
    this.page.setDefaultTimeout(60_000)
    // The load event may have fired before Playwright connected.
    await this.page.evaluate(
      "new Promise((loaded) => document.readyState === 'complete' ? loaded() : addEventListener('load', () => loaded()))",
    )
  }

  /** Disconnects Playwright, which takes downloads over while it is attached. */
  async detach(): Promise<void> {
    await this.#browser?.close()
  }

  /** Minimizes the window, so that the app shows notifications. */
  async minimize(): Promise<void> {
    await this.display.run('xdotool', 'getactivewindow', 'windowminimize', '--sync')
  }

  /** Clicks a link or button that downloads a file, and saves it through the native dialog. */
  async download(target: Locator, file: string): Promise<void> {
    const devtools = await this.#browser?.newBrowserCDPSession()
    await devtools?.send('Browser.setDownloadBehavior', { behavior: 'default' })
    await target.click()
    await this.display.saveAs(file)
    await eventually(`${file} exists`, () => existsSync(file))
  }

  /** The ID of the main process. */
  get pid(): number {
    return this.#process.pid ?? 0
  }

  /** Clicks the button that opens a session, and returns the new window. */
  async openSession(name: string): Promise<Page> {
    const [window] = await Promise.all([
      this.page.context().waitForEvent('page'),
      this.page.getByRole('button', { name }).click(),
    ])
    return window
  }

  /** The app's stderr so far. */
  get said(): string {
    return this.#stderrLines.join('\n')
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
    if (this.#process.exitCode === null && this.#process.signalCode === null)
      await once(this.#process, 'exit', { signal: AbortSignal.timeout(20_000) })
  }

  /** Quits the app, and kills it if a dialog keeps it open. */
  async stop(): Promise<void> {
    await this.detach()
    await terminate(this.#process, 40_000)
    if (this.#ownsDisplay) await this.display.stop()
  }
}
