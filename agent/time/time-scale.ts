const scale = Number(process.env['SUBMARINE_TEST_TIME_SCALE']) || 1

/**
 * Returns the period of a background check, in ms. The system tests shorten it, so that they wait less.
 * Never use it for a timeout or a safety margin: a short stall on a busy machine would then look like a failure.
 */
export const period = (ms: number): number => ms * scale

const longestLease = Number(process.env['SUBMARINE_TEST_LEASE_SECONDS']) || Infinity

/** Returns the length of a lease, in seconds. Tests of outages shorten it, equally for all agents. */
export const leaseLength = (seconds: number): number => Math.min(seconds, longestLease)
