import { z } from 'zod'
import { parseSize } from '../grammar/bytes.ts'
import { parsedBy } from '../workload/scheduling-input.ts'

const meaning = 'The most bytes per second that a node sends and receives for syncs, repairs and prefetching.'

export const BandwidthLimit = z
  .object({ background: z.int().nullable().describe(`${meaning} Null means no limit.`) })
  .meta({ id: 'BandwidthLimit' })
export type BandwidthLimit = z.infer<typeof BandwidthLimit>

export const BandwidthLimitInput = z
  .strictObject({
    background: parsedBy(z.union([z.string().max(100), z.number()]), parseSize)
      .nullable()
      .describe(`${meaning} It is a size such as 50Mi, or null for no limit.`),
  })
  .meta({ id: 'BandwidthLimitInput' })
