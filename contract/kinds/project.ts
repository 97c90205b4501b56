import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { line } from '../grammar/text.ts'
import { defineKind } from './define.ts'
import { Sharing } from '../api/sharing.ts'
import { jobScopes } from './project-jobs.ts'

export const JobScope = z
  .enum(jobScopes)
  .describe('`masked` leaves out the jobs from before version 0.6, whose logs may show secrets.')
export type JobScope = z.infer<typeof JobScope>

export const ProjectSharing = Sharing.extend({
  jobs: z
    .record(z.string().max(68), JobScope)
    .optional()
    .describe(
      'For a subject of `shares`: which of your own jobs in the project it can read, with their logs, outputs and code. A new share gets `masked`, or `none` in a default project. An existing share stays as it is.',
    ),
}).meta({ id: 'ProjectSharing' })
export type ProjectSharing = z.infer<typeof ProjectSharing>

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
  status: {
    number: z.int().describe("MLflow's experiment ID. It is never reused."),
    job_shares: z
      .array(z.object({ owner: z.string(), with: z.string(), jobs: JobScope }))
      .optional()
      .describe("Whose jobs in the project each user or team can read. It includes that owner's later jobs."),
    offered_to: z.string().optional().describe('The user who can accept the project, and become its owner.'),
    own_jobs: z
      .object({ masked: z.int(), all: z.int() })
      .optional()
      .describe(
        'The number of your jobs in the project. Only the response to a change of the sharing has it.',
      ),
  },
  versioned: false,
  shareLevels: ['read', 'run', 'write', 'admin'],
  examples: [{ tags: { task: 'vision' } }, { tags: { task: 'speech' } }],
})
export type Project = z.output<typeof projectKind.resource>
