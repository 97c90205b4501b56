/** Files that were still changing get a second try after this many ms. */
export const followUpMs = 30_000

/** Returns the times in `SaveOptions` for syncs at an interval. All are in ms. */
export const syncTiming = (intervalMs: number) => ({
  stableMs: Math.min(5000, intervalMs / 4),
  fillMs: Math.min(120_000, intervalMs),
  retainMs: Math.max(intervalMs, 2 * followUpMs),
})
