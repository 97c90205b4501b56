// A flow is a pipeline or a sweep: an experiment that has child experiments instead of tasks.
import { z } from 'zod'
import { Reason } from '../api/reason.ts'
import { Time } from '../grammar/text.ts'
import { runStates } from '../workload/states.ts'
import { TrialValues } from './sweep.ts'

export const Progress = z.object({
  total: z.int().describe('The number of steps, or the maximum number of trials.'),
  counts: z
    .partialRecord(z.enum(runStates), z.int())
    .describe('The submitted steps or trials in each state.'),
  interrupted: z.int().optional().describe('The stopped trials, without those that early stopping ended.'),
  result: z
    .string()
    .optional()
    .describe("ID of the best trial so far, or of a pipeline's last step with tasks."),
  value: z
    .number()
    .optional()
    .describe('The result of the best trial, or the mean of its setting over the seeds.'),
})
export type Progress = z.output<typeof Progress>

/** The name of the child that runs Optuna. */
export const samplerName = 'sampler'

/** A step of a pipeline, a trial of a sweep, or its sampler. */
export const Child = z
  .object({
    name: z.string().describe('The name of a step, the number of a trial (from 0), or `sampler`.'),
    id: z.string().nullable().describe('ID of its experiment. null for a step that has not been submitted.'),
    type: z.string(),
    state: z.enum(runStates).nullable(),
    reason: Reason.nullable(),
    started_at: Time.nullable(),
    finished_at: Time.nullable(),
    needs: z.array(z.string()).optional(),
    earlier: z.array(z.string()).optional().describe('IDs of the experiments that a retry has replaced.'),
    parameters: TrialValues.optional(),
    value: z
      .number()
      .optional()
      .describe(
        "The last value of the sweep's metric, or its summary in wandb. Set when the trial has ended.",
      ),
    over_seeds: z
      .object({ count: z.int(), mean: z.number(), std: z.number().nullable() })
      .optional()
      .describe('With `repeat_over`: the results of the trials that have this setting and have succeeded.'),
    run: z
      .object({ id: z.string(), name: z.string() })
      .optional()
      .describe('The run that logged `value`. A top-level run takes precedence over nested runs.'),
    pruned: z.boolean().optional().describe('Whether early stopping ended the trial.'),
  })
  .meta({ id: 'Child' })
export type Child = z.output<typeof Child>

/** The state of a sweep, as its sampler sees it. */
export const SamplerState = z.object({
  wanted: z.boolean().describe('Whether the sweep is waiting for the parameters of its next trial.'),
  trials: z
    .array(
      z.object({
        parameters: TrialValues,
        state: z.enum(['RUNNING', 'COMPLETE', 'PRUNED', 'FAIL']),
        value: z.number().nullable(),
        rungs: z.array(z.number().nullable()),
      }),
    )
    .describe('All earlier trials, if `wanted` is true.'),
})
export type SamplerState = z.output<typeof SamplerState>
