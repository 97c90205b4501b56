/** The jobs that have the same interval, and their shared timer. */
interface Rhythm {
  readonly timer: NodeJS.Timeout
  readonly work: Set<() => void>
}
const rhythms = new Map<number, Rhythm>()

/**
 * Runs `work` every `ms` milliseconds until the returned function is called. Jobs with the same interval share one
 * timer to reduce wake-ups, so the first run may come early. The timer does not keep the process alive.
 */
export function every(ms: number, work: () => void): () => void {
  const rhythm = rhythms.get(ms) ?? begin(ms)
  // The wrapper lets the same function be registered twice.
  const turn = () => work()
  rhythm.work.add(turn)
  return () => {
    rhythm.work.delete(turn)
    if (rhythm.work.size || rhythms.get(ms) !== rhythm) return
    clearInterval(rhythm.timer)
    rhythms.delete(ms)
  }
}

function begin(ms: number): Rhythm {
  const work = new Set<() => void>()
  const timer = setInterval(() => {
    for (const turn of work) turn()
  }, ms).unref()
  const rhythm = { timer, work }
  rhythms.set(ms, rhythm)
  return rhythm
}
