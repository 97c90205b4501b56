import { z } from 'zod'

/** The progress of the files that a task is waiting for. It comes from heartbeats, and is not in the Raft log. */
export const Transfer = z
  .object({
    step: z
      .enum(['fetching', 'saving', 'replicating'])
      .describe(
        'Inputs are fetched before the start. After the exit, outputs are saved on the node and then replicated.',
      ),
    bytes: z.int().describe('Bytes of this step that are done.'),
    total: z.int().nullable().describe('Estimated bytes of this step, or null if unknown.'),
    bytes_per_second: z.int().describe('Average of the last 15 seconds.'),
    seconds_left: z.int().nullable().describe('Estimated time until this step ends, or null if unknown.'),
  })
  .meta({ id: 'Transfer' })
export type Transfer = z.infer<typeof Transfer>
