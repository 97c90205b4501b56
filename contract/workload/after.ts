import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { Name } from '../grammar/text.ts'

/** The spec field `after`, as users write it. */
export const After = z
  .union(
    [
      Name.transform((name) => [name]),
      z.array(Name).max(limits.awaitedJobs, `expected at most ${limits.awaitedJobs} experiments`),
    ],
    { error: 'expected the name or ID of an experiment, or a list of them' },
  )
  .optional()
  .describe('Experiments that must succeed before this one is queued. If one does not, this one fails.')
