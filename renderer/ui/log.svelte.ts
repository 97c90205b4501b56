import type { LogLine } from '../../contract/api/objects.ts'
import { Finder, type BufferedLine, LogBuffer } from './log-buffer.ts'

const flushMs = 80

/** The state of a LogView: its lines, follow mode and search. */
export class LogModel {
  readonly #buffer: LogBuffer
  readonly #finder = new Finder()
  #lines = $state.raw<readonly BufferedLine[]>([])
  #live = $state.raw<readonly BufferedLine[]>([])
  #pending: LogLine[] = []
  #unread = $state(0)
  #read = $state(false)
  #isCut = $state(false)
  #follow = $state(true)
  #search = $state('')
  #hit = $state(0)

  /** The lines, and below them the rows that can still change. */
  readonly rows: readonly BufferedLine[] = $derived(
    this.#live.length ? this.#lines.concat(this.#live) : this.#lines,
  )
  readonly hits: readonly number[] = $derived(this.#finder.find(this.#lines, this.#search))
  /** The index of the line with the current search match. */
  readonly current: number | undefined = $derived(this.hits[Math.min(this.#hit, this.hits.length - 1)])

  constructor(capacity?: number) {
    this.#buffer = new LogBuffer(capacity)
  }

  get lines(): readonly BufferedLine[] {
    return this.#lines
  }
  /** Whether the log has loaded. */
  get read(): boolean {
    return this.#read
  }
  /** There are older lines than those it holds: they are neither shown nor searched. */
  get isCut(): boolean {
    return this.#isCut || (this.#lines.length > 0 && this.#buffer.dropped > 0)
  }
  set isCut(cut: boolean) {
    this.#isCut = cut
  }
  get unread(): number {
    return this.#unread
  }
  get follow(): boolean {
    return this.#follow
  }
  set follow(on: boolean) {
    this.#follow = on
    if (on) this.#unread = 0
  }
  get search(): string {
    return this.#search
  }
  set search(text: string) {
    this.#search = text
    this.#hit = 0
    if (text) this.follow = false
  }
  /** One-based, for "3 of 17". */
  get hitNumber(): number {
    return this.hits.length ? Math.min(this.#hit, this.hits.length - 1) + 1 : 0
  }

  step(by: 1 | -1): void {
    if (this.hits.length) this.#hit = (this.hitNumber - 1 + by + this.hits.length) % this.hits.length
  }

  push(line: LogLine): void {
    if (this.#pending.push(line) === 1) setTimeout(() => this.flush(), flushMs)
  }

  /** Marks the log as loaded, even if it has no lines yet. */
  opened(): void {
    this.#read = true
  }

  flush(): void {
    if (this.#pending.length) this.#read = true
    const before = this.#lines.length + this.#buffer.dropped
    this.#buffer.push(this.#pending, !this.#follow)
    this.#pending = []
    this.#lines = this.#buffer.lines
    this.#live = this.#buffer.live
    if (!this.#follow) this.#unread += this.#lines.length + this.#buffer.dropped - before
  }

  clear(): void {
    this.#pending = []
    this.#buffer.clear()
    this.#lines = this.#buffer.lines
    this.#live = this.#buffer.live
    this.#read = false
    this.#isCut = false
    this.follow = !this.#search
  }

  text(): string {
    return this.rows.map(({ plain }) => plain).join('\n')
  }
}
