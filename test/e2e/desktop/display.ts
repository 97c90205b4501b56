// A private Linux desktop for one test: an X server, a window manager, a session bus, and optionally a keyring.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chown, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { eventually } from '../../cluster/lab.ts'

/** The user of the desktop, if the tests run as root. Chromium's sandbox refuses root. */
export const desktopUser = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : undefined

export interface DisplayOptions {
  /** Whether to run GNOME's keyring, unlocked. Its secrets last as long as the display. */
  readonly keyring?: boolean
  /** Whether to run a notification server. */
  readonly notifications?: boolean
}

/** This bus starts no service by itself, so a test gets only the services that it asks for. */
const busConfig = (directory: string) => `<busconfig>
  <type>session</type>
  <listen>unix:path=${directory}/bus</listen>
  <policy context="default"><allow send_destination="*"/><allow receive_sender="*"/><allow own="*"/></policy>
</busconfig>`

export class Display {
  /** The variables that put a program on this desktop. */
  readonly env: NodeJS.ProcessEnv
  /** The titles of the notifications so far. */
  readonly notifications: string[] = []
  readonly #directory: string
  readonly #servers: ChildProcess[] = []

  private constructor(directory: string) {
    this.#directory = directory
    const unset = [
      'WAYLAND_DISPLAY',
      'XAUTHORITY',
      'XDG_CURRENT_DESKTOP',
      'DESKTOP_SESSION',
      'XDG_SESSION_TYPE',
    ]
    const homes = ['CONFIG', 'DATA', 'CACHE'].map((name) => `XDG_${name}_HOME`)
    this.env = {
      ...Object.fromEntries([...unset, ...homes].map((name) => [name, undefined])),
      HOME: directory,
      TMPDIR: directory,
      XDG_RUNTIME_DIR: directory,
      DBUS_SESSION_BUS_ADDRESS: `unix:path=${directory}/bus`,
      NO_AT_BRIDGE: '1',
      LANG: 'C.UTF-8',
    }
  }

  static async start(options: DisplayOptions = {}): Promise<Display> {
    // TMPDIR may be private, or too long for the path of a socket.
    const display = new Display(await mkdtemp('/tmp/display-'))
    try {
      await display.#startServers(options)
    } catch (error) {
      await display.stop()
      throw error
    }
    return display
  }

  async #startServers({ keyring, notifications }: DisplayOptions): Promise<void> {
    const config = path.join(this.#directory, 'bus.conf')
    await writeFile(config, busConfig(this.#directory))
    for (const file of desktopUser ? [this.#directory, config] : []) await chown(file, 65534, 65534)
    // Without -noreset, the server restarts whenever its last client leaves, and refuses clients meanwhile.
    const screen = ['-displayfd', '1', '-screen', '0', '1440x1000x24', '-nolisten', 'tcp', '-ac', '-noreset']
    this.env['DISPLAY'] = `:${await firstLine(this.#serve('Xvfb', screen))}`
    await firstLine(this.#serve('dbus-daemon', ['--config-file', config, '--print-address']))
    await firstLine(this.#serve('openbox', ['--sm-disable', '--startup', 'echo ready']))
    if (keyring) {
      this.env['XDG_CURRENT_DESKTOP'] = 'GNOME'
      this.#serve('gnome-keyring-daemon', ['--foreground', '--unlock', '--components=secrets']).stdin.end(
        'test',
      )
      await this.#waitForService('org.freedesktop.secrets')
    }
    if (notifications) {
      createInterface(this.#serve('stdbuf', ['-oL', 'dunst', '-print']).stdout).on('line', (line) => {
        const [, title] = /^\s*summary: '(.*)'$/.exec(line) ?? []
        if (title) this.notifications.push(title)
      })
      await this.#waitForService('org.freedesktop.Notifications')
    }
  }

  #serve(program: string, args: string[]) {
    const server = spawn(program, args, { ...this.#processOptions(), stdio: 'pipe' })
    this.#servers.unshift(server)
    server.stderr.resume()
    return server
  }

  #processOptions = () => ({ ...desktopUser, cwd: this.#directory, env: { ...process.env, ...this.env } })

  async #waitForService(name: string): Promise<void> {
    const call = ['--print-reply', '--dest=org.freedesktop.DBus', '/', 'org.freedesktop.DBus.NameHasOwner']
    await eventually(`${name} is on the bus`, async () =>
      (await this.run('dbus-send', ...call, `string:${name}`)).includes('true'),
    )
  }

  /** Runs a program on this desktop as its user, and returns its output. */
  async run(program: string, ...args: string[]): Promise<string> {
    const { stdout } = await promisify(execFile)(program, args, {
      ...this.#processOptions(),
      timeout: 60_000,
    })
    return stdout.trim()
  }

  /** Presses keys in the focused window. The names are xdotool's, such as `ctrl+q` and `Return`. */
  async press(...keys: string[]): Promise<void> {
    await this.run('xdotool', 'key', '--delay', '100', ...keys)
  }

  async type(text: string): Promise<void> {
    await this.run('xdotool', 'type', '--', text)
  }

  /** Lists the windows that the window manager has, including minimized ones, oldest first. */
  async windows(): Promise<{ id: string; title: string; isDialog: boolean; isMinimized: boolean }[]> {
    const ids = (await this.run('xprop', '-root', '_NET_CLIENT_LIST')).match(/0x\w+/g) ?? []
    const describe = async (id: string) => {
      const names = ['_NET_WM_NAME', '_NET_WM_WINDOW_TYPE', '_NET_WM_STATE']
      // The window may have closed since.
      const text = await this.run('xprop', '-id', id, ...names).catch(() => undefined)
      if (text === undefined) return []
      const title = /^_NET_WM_NAME\S* = "(.*)"$/m.exec(text)?.[1] ?? ''
      return [
        { id, title, isDialog: text.includes('TYPE_DIALOG'), isMinimized: text.includes('STATE_HIDDEN') },
      ]
    }
    return (await Promise.all(ids.map(describe))).flat()
  }

  /** Waits for a native dialog, and gives it the focus. */
  async dialog(): Promise<{ id: string; title: string }> {
    const newest = async () => (await this.windows()).findLast(({ isDialog }) => isDialog)
    await eventually('a dialog is open', async () => (await newest()) !== undefined)
    const { id = '', title = '' } = (await newest()) ?? {}
    await this.run('xdotool', 'windowactivate', '--sync', id)
    return { id, title }
  }

  /** Waits for a native dialog, presses keys in it, and waits until it closes. */
  async answer(...keys: string[]): Promise<void> {
    const { id } = await this.dialog()
    await this.press(...keys)
    await eventually('the dialog is closed', async () => !(await this.windows()).some((one) => one.id === id))
  }

  /** Answers a file dialog with an absolute path. `desktopUser` must be able to write there. */
  async saveAs(file: string): Promise<void> {
    const { id } = await this.dialog()
    await this.press('ctrl+a')
    await this.type(file)
    const [, width, height] =
      /Geometry: (\d+)x(\d+)/.exec(await this.run('xdotool', 'getwindowgeometry', id)) ?? []
    await this.run('xdotool', 'mousemove', '--window', id, `${Number(width) - 45}`, `${Number(height) - 25}`)
    // No key presses Save, and the first click may only close the list of completions.
    await eventually('the dialog is closed', async () => {
      const isOpen = (await this.windows()).some((one) => one.id === id)
      if (isOpen) await this.run('xdotool', 'click', '1')
      return !isOpen
    })
  }

  /** Closes the focused window, as its close button does. */
  closeWindow = (): Promise<void> => this.press('alt+F4')

  /** Saves a PNG of the whole display, with menus and dialogs. */
  async screenshot(file: string): Promise<void> {
    await mkdir(path.dirname(file), { recursive: true })
    await promisify(execFile)('import', ['-display', this.env['DISPLAY'] ?? '', '-window', 'root', file])
  }

  async stop(): Promise<void> {
    for (const server of this.#servers.splice(0)) await terminate(server)
    await rm(this.#directory, { recursive: true, force: true, maxRetries: 10 })
  }
}

/** Asks a process to exit, and kills it after `graceMs`. */
export async function terminate(child: ChildProcess, graceMs = 5000): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
  const gone = once(child, 'exit')
  child.kill()
  const timer = setTimeout(() => child.kill('SIGKILL'), graceMs)
  await gone
  clearTimeout(timer)
}

/** Resolves to a server's first line, which says that it is ready. */
function firstLine(server: ChildProcess): Promise<string> {
  let errors = ''
  server.stderr?.on('data', (chunk) => (errors += String(chunk)))
  return new Promise((resolve, reject) => {
    createInterface(server.stdout as NodeJS.ReadableStream).once('line', resolve)
    server.once('error', reject)
    server.once('close', (code) => reject(new Error(`${server.spawnfile} exited with ${code}: ${errors}`)))
  })
}
