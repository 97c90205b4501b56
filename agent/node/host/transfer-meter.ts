import type { Transfer } from '../../../contract/workload/transfer.ts'

/** The rate is the average over this time, so that it follows a change of speed. */
const rateWindowMs = 15_000
/** Shorter and smaller steps are not shown. */
const minMs = 1000
const minBytes = 1024 ** 2

/** Returns the total bytes of a step. It is called only if the step is slow, and `signal` aborts when that ends. */
type Estimate = (signal: AbortSignal) => number | Promise<number>

interface Step {
  readonly name: Transfer['step']
  readonly began: number
  readonly over: AbortController
  estimate: Estimate | undefined
  total: number | null
  samples: { readonly at: number; readonly bytes: number }[]
}

/** Measures the transfer that an attempt is waiting for, one step at a time. */
export class TransferMeter {
  /** The bytes that are done of the latest step. */
  bytes = 0
  readonly #now: () => number
  #step: Step | undefined
  /** It is repeated during the first second of the next step, so that the display does not vanish. */
  #shown: Transfer | undefined

  constructor(now = () => performance.now()) {
    this.#now = now
  }

  readonly add = (bytes: number): void => void (this.bytes += bytes)

  begin(name: Transfer['step'], estimate: Estimate): void {
    this.#step?.over.abort()
    const began = this.#now()
    this.bytes = 0
    this.#step = { name, began, over: new AbortController(), estimate, total: null, samples: [] }
  }

  end(): void {
    this.#step?.over.abort()
    this.#step = this.#shown = undefined
  }

  /** Returns the progress, if there is any to show. Each call takes a sample for the rate. */
  read(): Transfer | undefined {
    const step = this.#step
    const at = this.#now()
    if (!step || at - step.began < minMs) return this.#shown
    this.#shown = undefined
    findTotal(step).catch(() => undefined)
    const { bytes } = this
    // The first second has no sample, because it counts the data that was there already.
    const [first = { at, bytes }] = step.samples
    step.samples = [...step.samples.filter((one) => at - one.at < rateWindowMs), { at, bytes }]
    if (Math.max(bytes, step.total ?? 0) < minBytes) return undefined
    const rate = Math.max(0, Math.round(((bytes - first.bytes) * 1000) / Math.max(1, at - first.at)))
    // Manifests add a little to the files. Beyond that, the estimate was wrong.
    const total = step.total !== null && bytes <= 1.1 * step.total ? Math.max(bytes, step.total) : null
    const seconds_left = total !== null && rate > 0 ? Math.ceil((total - bytes) / rate) : null
    return (this.#shown = { step: step.name, bytes, total, bytes_per_second: rate, seconds_left })
  }
}

async function findTotal(step: Step): Promise<void> {
  const { estimate } = step
  if (!estimate) return
  step.estimate = undefined
  const total = await estimate(step.over.signal)
  // A task controls the sizes of its files, and the leader refuses a heartbeat with an invalid number.
  if (Number.isSafeInteger(total)) step.total = total
}
