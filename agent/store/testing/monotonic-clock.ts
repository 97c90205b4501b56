import { onTestFinished, vi } from 'vitest'

const realNow = performance.now.bind(performance)

/** Moves the monotonic clock ahead until the end of the test. It keeps running, and timers are not affected. */
export function skipTime(ms: number): void {
  // The order of the calls keeps the offset from falling short.
  const offset = ms - realNow() + performance.now()
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => realNow() + offset)
  onTestFinished(() => clock.mockRestore())
}
