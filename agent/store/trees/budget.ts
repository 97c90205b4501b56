import { formatBytes } from '../../../contract/index.ts'
import type { Found, Obstacle } from './walk.ts'

/** Holes are read, sent and counted like data, so a file may have this many bytes of them, and a save twice as many. */
export const mostHoleBytes = 16 * 1024 ** 3

/** Decides which files fit into one save. All sizes are in bytes. */
export class Budget {
  #left: number
  #holes = 0
  readonly #advice: string

  constructor(left: number, trash = 0) {
    this.#advice = trash ? `; emptying the trash would free ${formatBytes(trash)}` : ''
    this.#left = left
  }

  /** Charges for a file, of which `charged` is paid already. Returns the obstacle if it does not fit. */
  charge(found: Found, charged: number): Obstacle | undefined {
    const { entry, stats } = found
    if (!this.#admitHoles(found))
      return {
        problem: `${stats.nlink > 1n ? 'sparse or hard-linked' : 'sparse'} file of ${formatBytes(entry.bytes)}`,
      }
    const growth = entry.bytes - charged
    if (growth > Math.max(0, this.#left))
      return { problem: `${formatBytes(entry.bytes)}, over the storage quota${this.#advice}` }
    this.#left -= growth
    return undefined
  }

  refund(bytes: number): void {
    this.#left += bytes
  }

  /** Many sparse files, or many links to one file, cost a task nothing and would take hours to read. */
  #admitHoles({ entry: { bytes }, stats }: Found): boolean {
    const allocated = Number(stats.blocks) * 512
    if (bytes - allocated > mostHoleBytes) return false
    // Compression and a few links are normal.
    if (allocated / Math.max(1, Number(stats.nlink)) >= bytes / 16) return true
    if (this.#holes + bytes > 2 * mostHoleBytes) return false
    this.#holes += bytes
    return true
  }
}
