import { hash } from 'node:crypto'
import { mkdir, readdir } from 'node:fs/promises'
import path from 'node:path'
import { z } from 'zod'
import { absent, readJson, removeFile, writeJson } from '../../../host/files.ts'
import { bootId } from '../../../host/proc.ts'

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

  /** Runs `pull`, which must end by writing the image to disk. Until then, a crash of the host can damage the image. */
  async during(reference: string, pull: () => Promise<void>): Promise<void> {
    const marker = path.join(path.dirname(this.#file), `pull-${hash('sha256', reference)}`)
    await writeJson(marker, { boot: bootId(), reference })
    await pull().finally(() => removeFile(marker))
  }

  /** Calls `remove` for each image that was being pulled when the host crashed. */
  async recover(remove: (reference: string) => Promise<unknown>): Promise<void> {
    const directory = path.dirname(this.#file)
    for (const name of (await readdir(directory).catch(absent)) ?? []) {
      if (!/^pull-\w+$/.test(name)) continue
      const pull = (await readJson(path.join(directory, name))) as
        { boot: string; reference: string } | undefined
      if (!pull || pull.boot === bootId()) continue
      await remove(pull.reference)
      await removeFile(path.join(directory, name))
    }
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
