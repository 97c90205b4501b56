import { z } from 'zod'

/** Where a command came from: kept in its entry for the audit log, and of no other use. */
export const Origin = z.object({
  address: z.string().max(100).optional(),
  request: z.string().max(100).optional(),
})
export type Origin = z.infer<typeof Origin>
