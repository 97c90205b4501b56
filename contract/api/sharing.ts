import { z } from 'zod'
import { levels, visibilities } from './levels.ts'

/** Who can access an object besides its owner, and at which level. */
export const Sharing = z
  .strictObject({
    visibility: z.enum(visibilities),
    shares: z
      .array(
        z.strictObject({
          with: z
            .string()
            .regex(/^(user|team):[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'expected user:NAME or team:NAME'),
          level: z.enum(levels),
        }),
      )
      .max(100)
      .default([]),
  })
  .meta({ id: 'Sharing' })
export type Sharing = z.infer<typeof Sharing>
