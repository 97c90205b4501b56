import { z } from 'zod'
import { line } from '../grammar/text.ts'
import { SessionInput } from '../notebooks/session.ts'

export const TensorBoardInput = z
  .strictObject({
    experiments: z.array(line(200).min(1)).min(1).max(100).describe('Names or IDs.'),
    ...SessionInput.pick({ idle_seconds: true, resources: true, queue: true }).shape,
  })
  .meta({ id: 'TensorBoardInput' })
export type TensorBoardInput = z.output<typeof TensorBoardInput>

export const EventFile = z
  .object({
    experiment: line(200),
    task: line(200),
    path: z.string().max(1024).describe('Starts with code/ or output/.'),
    bytes: z.int(),
    name: z.string().describe("The file's path in TensorBoard's log directory."),
  })
  .meta({ id: 'EventFile' })
export type EventFile = z.output<typeof EventFile>

export const EventFileQuery = EventFile.pick({ experiment: true, task: true, path: true }).extend({
  offset: z.coerce.number().int().min(0).default(0).describe('The first byte to return.'),
})
export type EventFileQuery = z.output<typeof EventFileQuery>
