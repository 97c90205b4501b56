import { z } from 'zod'
import { Document } from '../../flows/document.ts'
import { Experiment, ExperimentSummary } from '../objects.ts'
import { consistency, type Route } from '../route.ts'

const Continuation = z.object({
  spec: Document.describe('The spec to submit.'),
  inherited: z.array(z.string()).describe('The fields that have values of the earlier job.'),
})
export type Continuation = z.infer<typeof Continuation>

const Link = ExperimentSummary.pick({
  id: true,
  name: true,
  owner: true,
  state: true,
  created_at: true,
}).extend({
  resume: z.string().nullable().describe('ID of the job that it resumes.'),
})
const JobLineage = z.object({
  earlier: z.array(Link).describe('Up to 50 jobs that it continues, oldest first.'),
  later: z.array(Link).describe('Up to 50 jobs that continue it, nearest first.'),
  truncated: z.boolean().optional().describe('A list is full. The lineage of its last job may have more.'),
})
export type JobLineage = z.infer<typeof JobLineage>

const Rerun = z.strictObject({
  spec: Document.optional().describe('Spec fields to change, such as `command`, `env` and `resources`.'),
  failed: z.boolean().optional().describe('Run only the tasks of an array that failed or were stopped.'),
})
export type Rerun = z.infer<typeof Rerun>

/** The routes for jobs that resume or repeat others. */
export const resumeRoutes = {
  'experiments.continuation': { method: 'POST', path: '/experiments/{experiment}/continuation', summary: 'Get the spec of a job that resumes this one, from its settings and overriding spec fields', access: 'experiment:create', body: Document, status: 200, reply: Continuation, problems: ['not_found', 'invalid_spec'], idempotent: true },
  'experiments.rerun': { method: 'POST', path: '/experiments/{experiment}/rerun', summary: 'Submit an experiment again with the same code, packages, image and data versions', access: 'experiment:create', idempotent: true, body: Rerun, status: 201, reply: Experiment, problems: ['not_found', 'conflict', 'unsupported', 'storage_quota_exceeded', 'invalid_spec', 'never_fits', 'rate_limited', 'idempotency_mismatch', 'disk_low', 'busy', 'outcome_unknown'] },
  'experiments.lineage': { method: 'GET', path: '/experiments/{experiment}/lineage', summary: 'List the jobs that an experiment resumes, and those that resume it', access: 'experiment:read', query: z.object(consistency), status: 200, reply: JobLineage, problems: ['not_found'] },
} as const satisfies Record<string, Route> // prettier-ignore
