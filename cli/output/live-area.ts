import { sanitize } from './sanitize.ts'

/** The pause between other output and the next redraw, in ms. It lets `| tee` print its line first. */
const redrawMs = 30

/**
 * Rows below a terminal's output that are redrawn in place. All cursor movements are made here; the rows themselves are
 * untrusted. The cursor rests at the beginning of the area, so erasing the area never erases anything above it.
 */
export class LiveArea {
  readonly #screen: Pick<NodeJS.WriteStream, 'write' | 'rows'>
  #rows: readonly string[] = []
  #isDrawn = false
  #isAtLineStart = true
  #timer: NodeJS.Timeout | undefined

  constructor(screen: Pick<NodeJS.WriteStream, 'write' | 'rows'>) {
    this.#screen = screen
  }

  /** Replaces the rows. */
  readonly show = (rows: readonly string[]): void => {
    this.#rows = rows
    if (rows.length === 0) this.#erase()
    else if (!this.#timer) this.#draw()
  }

  /** Returns a writer whose text appears above the area. */
  above(write: (text: string) => void): (text: string) => void {
    return (text) => {
      if (!text) return
      this.#erase()
      write(text)
      this.#isAtLineStart = /[\r\n]$/.test(text.slice(-1))
      if (this.#rows.length > 0) this.#timer ??= setTimeout(() => this.#draw(), redrawMs).unref()
    }
  }

  #erase(): void {
    if (this.#isDrawn) this.#screen.write('\r\u001b[J')
    this.#isDrawn = false
  }

  #draw(): void {
    this.#timer = undefined
    if (this.#rows.length === 0 || !this.#isAtLineStart) return
    const rows = this.#rows
      .slice(0, Math.max(1, (this.#screen.rows || 24) - 1))
      .map((row) => `${sanitize(row).replaceAll(/[\r\n\t]/g, ' ')}\u001b[0m`)
    const up = rows.length > 1 ? `\u001b[${rows.length - 1}A` : ''
    // With line wrapping off, each row takes exactly one line, whatever its characters and the window's width.
    this.#screen.write(`\r\u001b[?7l${rows.join('\u001b[K\n')}\u001b[J\u001b[?7h\r${up}`)
    this.#isDrawn = true
  }
}
