import { Clock } from './clock.ts'
import { Rng } from '../../raft/testing/rng.ts'

const streams = ['setup', 'network', 'disk', 'workload', 'nemesis', 'operator', 'core'] as const
type Stream = (typeof streams)[number]

/** The shared state of one simulation: its clock, random generators, counters and first violation. */
export class World {
  readonly seed: number
  readonly clock = new Clock()
  readonly rng: Readonly<Record<Stream, Rng>>
  readonly counts = new Map<string, number>()
  readonly #trace: ((line: string) => void) | undefined
  violation: string | undefined

  constructor(seed: number, trace?: (line: string) => void) {
    this.seed = seed
    this.#trace = trace
    this.rng = Object.fromEntries(streams.map((name, i) => [name, new Rng(seed, i)])) as Record<Stream, Rng>
  }

  get now(): number {
    return this.clock.now
  }

  count(what: string, n = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + n)
  }

  trace(line: () => string): void {
    this.#trace?.(`${this.now.toFixed(2)} ${line()}`)
  }

  /** Records the first violation, which stops the run. */
  fail(violation: string): void {
    if (this.violation !== undefined) return
    this.violation = `at ${this.now.toFixed(1)} ms: ${violation}`
    this.trace(() => `VIOLATION ${violation}`)
  }

  check(condition: boolean, what: () => string): void {
    if (!condition) this.fail(what())
  }
}
