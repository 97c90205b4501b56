import { createReadStream, existsSync } from 'node:fs'
import type { BlobFiles } from '../../../store/store.ts'
import { parseManifest } from '../../../store/trees/manifest.ts'
import { ask } from '../tool.ts'
import { linksOf } from './cache-entries.ts'

/** Prints the KiB of the files without other links. A dataset can have millions, so the agent does not add them itself. */
const sumScript = `find "$1" -links 1 -printf '%k\\n' | awk '{ sum += $1 } END { printf "%.0f", sum }'`

/** Measures entries of the tree cache. They never change, so each is searched only once. */
export class EntrySizes {
  #copied = new Map<string, number>()
  readonly #upperBounds = new Map<string, number>()

  /** Returns the most bytes that deleting an entry could free, counting its links too. Infinity means unknown. */
  async upperBound(entry: string): Promise<number> {
    const measure = async () => 1024 * parseInt((await ask('du', ['-sk', entry])) ?? '')
    // du gives up on millions of files, because the starts of other tasks wait for it.
    const bytes = this.#upperBounds.get(entry) ?? (await measure().catch(() => NaN))
    if (Number.isNaN(bytes)) return Infinity
    if (this.#upperBounds.size >= 10_000) this.#upperBounds.clear()
    this.#upperBounds.set(entry, bytes)
    return bytes
  }

  /** Returns the bytes that deleting the entries would free. A link to one of this node's replicas frees nothing. */
  async total(
    entries: readonly string[],
    files: Pick<BlobFiles, 'cachedBytes'> | undefined,
    signal: AbortSignal,
  ): Promise<number> {
    const copied = new Map<string, number>()
    const linked = new Map<string, number>()
    for (const entry of entries) {
      const measure = async () =>
        1024 * Number(await ask('sh', ['-c', sumScript, 'sh', entry], 3_600_000, signal))
      copied.set(entry, this.#copied.get(entry) ?? (await measure()))
      if (files && existsSync(linksOf(entry)))
        for await (const { sha256 = '' } of parseManifest(createReadStream(linksOf(entry))))
          linked.set(sha256, files.cachedBytes(sha256))
    }
    this.#copied = copied
    return [...copied.values(), ...linked.values()].reduce((sum, bytes) => sum + bytes, 0)
  }
}
