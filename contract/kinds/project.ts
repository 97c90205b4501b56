import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { line } from '../grammar/text.ts'
import { defineKind } from './define.ts'

/** The name of the project that gets a user's runs unless they choose another. It is created on first use. */
export const defaultProject = 'default'

/** A group of runs, which MLflow calls an experiment. Access to a run is decided by its project. */
export const projectKind = defineKind({
  kind: 'project',
  plural: 'projects',
  spec: {
    title: line(500)
      .min(1)
      .optional()
      .describe('The name that MLflow clients use, if it differs. If omitted, it stays as it is.'),
    tags: z
      .record(line(250).min(1), z.string().max(5000))
      .refine(
        (tags) => JSON.stringify(tags).length <= limits.projectTagBytes,
        `expected at most ${limits.projectTagBytes} characters in total`,
      )
      .optional()
      .describe('Keys and values. If omitted, they stay as they are.'),
    archived: z.boolean().optional().describe('An archived project accepts no new runs.'),
  },
  status: { number: z.int().describe("MLflow's experiment ID. It is never reused.") },
  versioned: false,
  shareLevels: ['read', 'run', 'write', 'admin'],
  examples: [{ tags: { task: 'vision' } }, { tags: { task: 'speech' } }],
})
export type Project = z.output<typeof projectKind.resource>
