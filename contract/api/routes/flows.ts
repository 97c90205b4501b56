import { z } from 'zod'
import { Child, SamplerState } from '../../flows/children.ts'
import { Document } from '../../flows/document.ts'
import { Steps } from '../../flows/pipeline.ts'
import { SuggestedValues, SweepFields } from '../../flows/sweep.ts'
import { BuiltinTemplate } from '../../kinds/template.ts'
import { JobChanges } from '../../workload/changes.ts'
import { ExperimentInput } from '../../workload/spec.ts'
import { Experiment } from '../objects.ts'
import { consistency, type Route } from '../route.ts'

const FlowInput = z
  .looseObject({
    template: z.string().describe('Runs this template. Other spec fields override those of the template.'),
    parameters: Document.describe("The values of the template's parameters, with nested or dotted names."),
    steps: Steps.describe('Makes this a pipeline. Its steps inherit the other spec fields.'),
    sweep: SweepFields.describe('Makes this a sweep. The other fields describe each trial.'),
  })
  .partial()
  .meta({ id: 'FlowInput' })

/** Describes the body of a submission. The agent reads it with `formOf` and the parser of that form. */
export const Submission = z.union([ExperimentInput, FlowInput])

const Retry = JobChanges.extend({
  force: z
    .boolean()
    .optional()
    .describe(
      'Retry a job even if files were deleted or lost, a pending job reads them, or the number of GPUs of a script changes.',
    ),
  document: Document.optional().describe(
    'A corrected pipeline or sweep. Steps and trials that have succeeded do not run again.',
  ),
})
const Suggestion = z.strictObject({
  trial: z.strictObject({ number: z.int(), parameters: SuggestedValues }).optional(),
})

/** The routes for pipelines and sweeps, and those that templates have besides the routes of every kind. */
export const flowRoutes = {
  'experiments.children': { method: 'GET', path: '/experiments/{experiment}/children', summary: 'List the steps of a pipeline or the trials of a sweep', access: 'experiment:read', query: z.object(consistency), status: 200, reply: z.object({ items: z.array(Child) }), problems: ['not_found'] },
  'experiments.document': { method: 'GET', path: '/experiments/{experiment}/document', summary: 'Get an experiment, pipeline or sweep in the form that can be submitted', access: 'experiment:read', query: z.object(consistency), status: 200, reply: Document, problems: ['not_found', 'conflict'] },
  'experiments.retry': { method: 'POST', path: '/experiments/{experiment}/retry', summary: 'Continue a failed or stopped job with its files and its run, or a pipeline or sweep from the steps or trials that did not succeed', access: 'experiment:create', idempotent: true, body: Retry, status: 200, reply: Experiment, problems: ['not_found', 'data_expired', 'conflict', 'invalid_spec', 'never_fits', 'source_failed', 'storage_quota_exceeded', 'rate_limited', 'idempotency_mismatch', 'busy', 'outcome_unknown'] },
  'sweeps.sample': { method: 'POST', path: '/sweep-sampler', summary: "For a sweep's sampler task: suggest the next trial, and get the earlier ones", access: 'metric:write', body: Suggestion, status: 200, reply: SamplerState, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'templates.builtin': { method: 'GET', path: '/builtin-templates', summary: 'List the built-in templates', access: 'template:read', status: 200, reply: z.object({ items: z.array(BuiltinTemplate) }), problems: [] },
  'templates.expand': { method: 'POST', path: '/templates/{template}/expand', summary: 'Get the document that a template produces from `parameters` and overriding spec fields', access: 'experiment:create', body: Document, status: 200, reply: Document, problems: ['not_found', 'invalid_spec', 'storage_quota_exceeded', 'disk_low', 'busy', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
