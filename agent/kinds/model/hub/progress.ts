import type { HubFile } from '../../../../contract/hub/repository.ts'
import type { HubProgress } from '../../../../contract/serving/hub.ts'

const rateWindowMs = 15_000

/** Adds up the progress of an import's files. */
export class ImportProgress {
  totalBytes = 0
  /** Another import of the same files, for which this one waits. */
  waitsFor: ImportProgress | undefined
  readonly #files = new Map<HubFile, { downloaded: number; replicated: number }>()
  #received = 0
  #samples: { at: number; received: number }[] = []
  #limitedUntil = 0

  /** The first report of a file is what an earlier import has left, which does not count for the rate. */
  readonly onProgress = (file: HubFile, downloaded: number, replicated: number): void => {
    this.#received += Math.max(0, downloaded - (this.#files.get(file)?.downloaded ?? downloaded))
    this.#files.set(file, { downloaded, replicated })
  }

  readonly onRateLimit = (ms: number): void => {
    this.#limitedUntil = performance.now() + ms
  }

  view(): Omit<HubProgress, 'version'> {
    if (this.waitsFor) return this.waitsFor.view()
    const now = { at: performance.now(), received: this.#received }
    this.#samples = [...this.#samples.filter(({ at }) => now.at - at < rateWindowMs).slice(-100), now]
    const [first = now] = this.#samples
    const sumOf = (key: 'downloaded' | 'replicated') =>
      this.#files.values().reduce((sum, one) => sum + one[key], 0)
    const bytes = sumOf('downloaded')
    return {
      bytes,
      total_bytes: this.totalBytes,
      bytes_per_second: Math.round(((now.received - first.received) * 1000) / Math.max(now.at - first.at, 1)),
      ...(now.at < this.#limitedUntil && { rate_limited: true }),
      ...(bytes > 0 && bytes === this.totalBytes && { replicated_bytes: sumOf('replicated') }),
    }
  }
}
