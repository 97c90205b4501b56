/** A scheduler property that is checked on random cases. */
export interface Check {
  /** The name for `npm run simulate -- --check`. */
  readonly name: string
  /** A plural noun for the cases, used in reports. */
  readonly cases: string
  /** The number of cases in a full run. `npm test` runs `few`. */
  readonly many: number
  readonly few: number
  /** Runs one seed and returns its number of cases, aiming for `wanted`. Throws on a violation. */
  readonly run: (seed: number, wanted: number) => number
}

export interface Outcome {
  readonly tried: number
  readonly seeds: number
  readonly wrong: readonly { readonly seed: number; readonly what: string }[]
}

/** Further failures rarely add information. */
const maxFailures = 5

/** Runs seeds from `first` until `atLeast` cases have run or too many have failed. */
export function tryCases(
  { run }: Check,
  atLeast: number,
  first = 1,
  onSeed: (tried: number) => void = () => undefined,
): Outcome {
  const wrong: { seed: number; what: string }[] = []
  let tried = 0
  let seed = first
  for (; tried < atLeast && wrong.length < maxFailures; seed++) {
    try {
      tried += run(seed, atLeast - tried)
    } catch (error) {
      wrong.push({ seed, what: error instanceof Error ? error.message : String(error) })
      tried++
    }
    onSeed(tried)
  }
  return { tried, seeds: seed - first, wrong }
}
