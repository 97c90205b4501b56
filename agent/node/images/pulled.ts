import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { readJson, writeJson } from '../files.ts'

const StoredOrigins = z.record(z.string(), z.enum(['cluster', 'registry']))

/** Records which images this agent pulled. It may remove only those. */
export class PulledImages {
  readonly #file: string
  #known: Record<string, 'cluster' | 'registry'>
  #writing: Promise<void> = Promise.resolve()

  private constructor(file: string, known: Record<string, 'cluster' | 'registry'>) {
    this.#file = file
    this.#known = known
  }

  static async open(directory: string): Promise<PulledImages> {
    const file = path.join(directory, 'images.json')
    await mkdir(directory, { recursive: true, mode: 0o700 })
    // An unreadable file is safe to ignore: the agent then removes no images.
    const parsed = StoredOrigins.safeParse(await readJson(file).catch(() => undefined))
    return new PulledImages(file, parsed.success ? parsed.data : {})
  }

  of(id: string): 'cluster' | 'registry' | null {
    return this.#known[id] ?? null
  }

  add(id: string, from: 'cluster' | 'registry'): Promise<void> {
    if (this.#known[id] === from) return this.#writing
    this.#known = { ...this.#known, [id]: from }
    return this.#write()
  }

  /** Forgets removed images, because a user may pull the same image manually later. */
  async keepOnly(ids: ReadonlySet<string>): Promise<void> {
    const left = Object.entries(this.#known).filter(([id]) => ids.has(id))
    if (left.length === Object.keys(this.#known).length) return
    this.#known = Object.fromEntries(left)
    await this.#write()
  }

  #write(): Promise<void> {
    this.#writing = this.#writing.catch(() => undefined).then(() => writeJson(this.#file, this.#known))
    return this.#writing
  }
}
