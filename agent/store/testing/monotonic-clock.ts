import { onTestFinished, vi } from 'vitest'

/** Moves the monotonic clock ahead until the end of the test. It keeps running, and timers are not affected. */
export function skipTime(ms: number): void {
  const now = vi.isMockFunction(performance.now)
    ? vi.mocked(performance.now).getMockImplementation()
    : undefined
  const before = now ?? performance.now.bind(performance)
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => before() + ms)
  onTestFinished(() => clock.mockRestore())
}
