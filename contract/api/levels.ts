/** Access levels for an object. Each includes the ones before it. */
export const levels = ['read', 'run', 'write', 'admin'] as const
export type Level = (typeof levels)[number]

/** Who sees an object besides its owner. `team`: its team can read and run it. `everyone`: all users can read it. */
export const visibilities = ['private', 'team', 'everyone'] as const
export type Visibility = (typeof visibilities)[number]
