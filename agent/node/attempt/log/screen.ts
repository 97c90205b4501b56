import { StringDecoder } from 'node:string_decoder'
import { splitLine } from './lines.ts'
import { Row } from './row.ts'

/** The most rows that can still change. */
const mostRows = 32
/** How long a finished progress bar stays changeable, in ms. A nested bar comes back to it at once. */
const redrawnMs = 500
/** The same for a row that the cursor has come back to before. */
const revisitedMs = 10_000
/** A plain line without an end is shown after so many ms. Most are only cut in two by a pipe. */
const settleMs = 200

/** Line feed, carriage return, backspace, and control sequences (ECMA-48, section 5.4) other than colors. */
const control = /[\n\r\u0008]|\u001b\[([0-?]{0,64})([@-ln-~])/g
const incomplete = /^\u001b(?:\[[0-?]{0,64})?$/

/**
 * Interprets one output stream as a terminal would. A row that can no longer change is passed to `finish`, so a progress
 * bar becomes one line however often it is redrawn. All times are in ms since 1970.
 */
export class Screen {
  readonly #finish: (line: string) => void
  readonly #decoder = new StringDecoder('utf8')
  #row = new Row()
  #above: Row[] = []
  #below: Row[] = []
  /** The beginning of a control sequence whose end has not arrived. */
  #rest = ''
  /** When the first text of the cursor's row arrived. */
  #begunAt = 0

  constructor(finish: (line: string) => void) {
    this.#finish = finish
  }

  write(bytes: Buffer, now: number): void {
    let text = this.#rest + this.#decoder.write(bytes)
    const escape = text.lastIndexOf('\u001b')
    this.#rest = escape >= 0 && incomplete.test(text.slice(escape)) ? text.slice(escape) : ''
    text = text.slice(0, text.length - this.#rest.length)
    let at = 0
    for (const match of text.matchAll(control)) {
      this.#print(text.slice(at, match.index), now)
      at = match.index + match[0].length
      if (match[0] === '\n') this.#lineFeed(now)
      else if (match[0] === '\r') this.#row.toStart()
      else if (match[0] === '\b') this.#row.move(-1)
      else this.#sequence(match[2] ?? '', Number.parseInt(match[1] ?? '') || 0, now)
    }
    this.#print(text.slice(at), now)
  }

  /** Finishes the rows above the cursor that have waited long enough; by default, all of them. */
  release(now = Infinity): void {
    for (let top = this.#above[0]; top; top = this.#above[0]) {
      const holdMs = top.isRevisited ? revisitedMs : top.isRedrawn ? redrawnMs : 0
      const isHeld = holdMs > 0 && !top.isLong && now - top.leftAt < holdMs
      if (isHeld && this.#above.length + this.#below.length < mostRows) return
      this.#above.shift()
      // Otherwise it only stood in for a row that was finished earlier.
      if (top.writtenAt > 0) this.#emit(top.text)
    }
  }

  /** Returns the rows that can still change, from top to bottom, without blank ones. */
  live(now: number): { text: string; writtenAt: number }[] {
    const isSettled = this.#row.isRedrawn || now - this.#begunAt >= settleMs
    return [...this.#above, ...(isSettled ? [this.#row] : []), ...this.#below]
      .map((row) => ({ text: row.preview, writtenAt: row.writtenAt }))
      .filter(({ text }) => !isBlank(text))
  }

  /** Finishes all rows, at the end of the stream. */
  end(now: number): void {
    this.#print(this.#rest + this.#decoder.end(), now)
    this.release()
    for (const { text, isRedrawn } of [this.#row, ...this.#below])
      if (isRedrawn ? !isBlank(text) : text) this.#emit(text)
    this.#row = new Row()
    this.#below = []
    this.#rest = ''
  }

  #print(text: string, now: number): void {
    if (!text) return
    if (this.#row.writtenAt === 0) this.#begunAt = now
    this.#row.writtenAt = now
    for (const line of this.#row.write(text)) {
      this.release()
      this.#emit(line)
    }
  }

  #emit(text: string): void {
    for (const piece of splitLine(text)) this.#finish(piece)
  }

  #lineFeed(now: number): void {
    if (!this.#row.isRevisited) this.#row.writtenAt ||= now
    this.#row.leftAt = now
    this.#above.push(this.#row)
    const next = this.#below.shift()
    next?.toStart()
    this.#row = next ?? new Row()
    this.release(now)
  }

  /** Rows that are already finished are replaced with empty ones, so that the others stay in their places. */
  #up(count: number): void {
    if (this.#row.isLong) return
    for (let moved = 0; moved < count && this.#below.length < mostRows - 1; moved++) {
      this.#below.unshift(this.#row)
      this.#row = this.#above.pop() ?? new Row()
      this.#row.isRevisited = true
      this.#row.toStart()
    }
  }

  /** Sequences that need a screen of a known size, or that only change modes, are ignored. */
  #sequence(command: string, number: number, now: number): void {
    const count = Math.max(1, number)
    if (command === 'A' || command === 'F') this.#up(count)
    else if (command === 'B' || command === 'E')
      for (let left = Math.min(count, this.#below.length); left > 0; left--) this.#lineFeed(now)
    else if (command === 'C') this.#row.move(count)
    else if (command === 'D') this.#row.move(-count)
    else if (command === 'G') this.#row.toColumn(count - 1)
    else if (command === 'K' && number > 0) this.#row.erase()
    else if ((command === 'K' || command === 'J') && number === 0) {
      this.#row.eraseToEnd()
      if (command === 'J') this.#below = []
    }
  }
}

const isBlank = (text: string) => text.replaceAll(/\u001b\[[0-9;:]*m/g, '').trim() === ''
