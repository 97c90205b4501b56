import type { TreeEntry } from '../../../contract/trees/entry.ts'
import { isBelow } from '../../../contract/trees/path.ts'
import type { TreeWriter } from './writer.ts'

/** An entry for a manifest, with the content of a small file. */
export interface Step {
  readonly entry: TreeEntry
  readonly content?: Buffer
  readonly isImplied?: boolean
}

/** `content` is a result of `capture`. */
export const stepOf = (entry: TreeEntry, content: Buffer | string): Step =>
  typeof content === 'string' ? { entry: { ...entry, sha256: content } } : { entry, content }

type Pending = Promise<Step | undefined>

/** Inside a directory that is taken as a whole, the queue may be eight times as long. */
const usual = { steps: 2000, bytes: 4 * 1024 ** 2, deferred: 128 }

/** Lets a walk run ahead of the slow work on its entries, and writes these in order. */
export class StepQueue {
  #steps: (Step | Pending | (() => Pending))[] = []
  readonly #running: Promise<unknown>[] = []
  #groups: { readonly path: string; isDropped?: true }[] = []
  #bytes = 0
  #deferred = 0

  /** Adds a step that is ready or under way. `bytes` is the memory for its content. */
  add(step: Step | undefined | Pending, bytes = 0): void {
    if (!step) return
    if (step instanceof Promise) this.#running.push(step.catch(() => undefined))
    this.#steps.push(step)
    this.#bytes += bytes
  }

  /** Adds work that `writeTo` runs, one at a time. */
  defer(work: () => Pending, bytes = 0): void {
    this.#steps.push(work)
    this.#deferred++
    this.#bytes += bytes
  }

  /** Announces a directory that is taken as a whole or not at all, as far as it fits into the queue. */
  beginGroup(path: string): void {
    if (!isBelow(path, this.#groups.at(-1)?.path ?? '/')) this.#groups.push({ path })
  }

  /** Leaves out the group that a path belongs to, and returns its directory. */
  dropGroupOf(path: string): string | undefined {
    const group = this.#groupOf(path)
    if (group) group.isDropped = true
    return group?.path
  }

  isDropped(path: string): boolean {
    return this.#groupOf(path)?.isDropped === true
  }

  /** Whether the queue must be written before this path is added. */
  isFullAt(path: string): boolean {
    const load = Math.max(
      this.#steps.length / usual.steps,
      this.#bytes / usual.bytes,
      this.#deferred / usual.deferred,
    )
    return load >= (isBelow(path, this.#groups.at(-1)?.path ?? '/') ? 8 : 1)
  }

  /** Waits for the steps that are under way. Never throws. */
  async settle(): Promise<void> {
    await Promise.all(this.#running.splice(0))
  }

  async writeTo(writer: TreeWriter, onWritten?: (entry: TreeEntry) => void): Promise<void> {
    await this.settle()
    const steps: (Step | undefined)[] = []
    for (const step of this.#steps) steps.push(await (typeof step === 'function' ? step() : step))
    this.#groups = this.#groups.filter(({ isDropped }) => isDropped)
    for (const step of steps) {
      if (!step || this.isDropped(step.entry.path)) continue
      if (step.isImplied) writer.imply(step.entry)
      else await writer.add(step.entry, step.content)
      onWritten?.(step.entry)
    }
    // The walk may still be inside the last one.
    this.#groups = this.#groups.slice(-1)
    this.#steps = []
    this.#bytes = this.#deferred = 0
  }

  #groupOf(path: string) {
    return this.#groups.findLast((group) => path === group.path || isBelow(path, group.path))
  }
}
