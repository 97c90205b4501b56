import { z } from 'zod'

/** The source of a command. It is stored in the log entry only for auditing. */
export const Origin = z.object({
  address: z.string().max(100).optional(),
  request: z.string().max(100).optional(),
})
export type Origin = z.infer<typeof Origin>
