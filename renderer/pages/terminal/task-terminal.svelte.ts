import { FitAddon } from '@xterm/addon-fit'
import { Terminal } from '@xterm/xterm'
import type { ProblemError } from '../../../contract/api/problem.ts'
import { ShellConnection, type ShellEnd } from '../../../contract/api/shell-client.ts'
import { type Api, problemFrom } from '../../api/client.ts'
import { themeOf } from './theme.ts'

type Status = 'opening' | 'open' | 'broken' | 'ended'

/** A shell in a task, with its terminal. It stays open, with its scrollback, while the user visits other tabs. */
export class TaskTerminal {
  readonly #screen = new Terminal({
    fontFamily: getComputedStyle(document.documentElement).getPropertyValue('--mono'),
    fontSize: 13,
    scrollback: 10_000,
    cursorBlink: true,
    minimumContrastRatio: 4.5,
    screenReaderMode: true,
  })
  readonly #fit = new FitAddon()
  readonly #host = document.createElement('div')
  readonly #shell: ShellConnection
  #status = $state<Status>('opening')
  #end = $state.raw<ShellEnd | undefined>(undefined)
  #problem = $state.raw<ProblemError | undefined>(undefined)

  constructor(api: Api, experiment: string, task: string) {
    const onConnected = (connected: boolean) => (this.#status = connected ? 'open' : 'broken')
    this.#shell = new ShellConnection({ client: api, experiment, task, onConnected })
    this.#host.className = 'screen'
    this.#screen.loadAddon(this.#fit)
    // Tab belongs to the shell, so another key has to lead out of it.
    this.#screen.attachCustomKeyEventHandler((event) => !(event.key === 'F6' && event.ctrlKey))
    const type = (bytes: Uint8Array) => void this.#shell.send(bytes).catch(() => undefined)
    this.#screen.onData((text) => type(new TextEncoder().encode(text)))
    this.#screen.onBinary((text) => type(Uint8Array.from(text, (char) => char.charCodeAt(0))))
    this.#screen.onResize(() => this.#sendSize())
  }

  get status(): Status {
    return this.#status
  }
  get end(): ShellEnd | undefined {
    return this.#end
  }
  get problem(): ProblemError | undefined {
    return this.#problem
  }

  /** Attaches the terminal to `place`. Returns a function that detaches it. */
  show(place: HTMLElement): () => void {
    place.append(this.#host)
    const isNew = !this.#screen.element
    if (isNew) this.#screen.open(this.#host)
    this.paint()
    const watch = new ResizeObserver(() => this.#fit.fit())
    watch.observe(place)
    this.#fit.fit()
    this.#screen.focus()
    if (isNew) void this.#run()
    return () => {
      watch.disconnect()
      this.#host.remove()
    }
  }

  /** Applies the current theme. */
  paint(): void {
    this.#screen.options.theme = themeOf(this.#host)
  }

  /** Closes the shell. Its output stays visible. */
  close(): void {
    void this.#shell.close()
  }

  dispose(): void {
    this.close()
    this.#screen.dispose()
  }

  /** Sends the terminal size, once the shell has been opened. */
  #sendSize(): void {
    const { cols: columns, rows } = this.#screen
    if (this.#status === 'open' || this.#status === 'broken')
      void this.#shell.resize({ columns, rows }).catch(() => undefined)
  }

  async #run(): Promise<void> {
    try {
      const { cols: columns, rows } = this.#screen
      await this.#shell.open({ window: { columns, rows } })
      this.#status = 'open'
      if (this.#screen.cols !== columns || this.#screen.rows !== rows) this.#sendSize()
      const write = (bytes: Uint8Array) =>
        // Wait for the terminal to process the output, which applies backpressure to the command.
        new Promise<void>((resolve) => this.#screen.write(bytes, resolve))
      this.#end = await this.#shell.follow((_, bytes) => write(bytes))
    } catch (error) {
      this.#problem = problemFrom(error)
    }
    this.#status = 'ended'
    this.#screen.options.disableStdin = true
    this.#screen.options.cursorBlink = false
  }
}
