import { z } from 'zod'
import { Document } from '../flows/document.ts'
import { line, Time } from '../grammar/text.ts'
import { defineKind } from './define.ts'

export const scheduleLimits = { runsRetained: 10, documentBytes: 64 * 1024 }
export const overlapPolicies = ['skip', 'allow', 'replace'] as const

const ScheduledRun = z.object({
  due_at: Time,
  outcome: z.enum(['submitted', 'skipped', 'failed']),
  experiment: z.string().optional().describe('The ID of the submitted experiment.'),
  error: z.string().optional().describe('Why the submission failed.'),
})
export type ScheduledRun = z.output<typeof ScheduledRun>

export const CronExpression = line(200)
  .regex(
    /^(@[a-z]+|[\w*,/#-]+( +[\w*,/#-]+){4})$/,
    'expected five cron fields, such as "0 2 * * *", or @daily',
  )
  .describe('Minute, hour, day of the month, month and day of the week.')

/** Submits an experiment at recurring times, as the schedule's owner. */
export const scheduleKind = defineKind({
  kind: 'schedule',
  plural: 'schedules',
  spec: {
    cron: CronExpression,
    time_zone: line(64).default('UTC').describe('An IANA time zone, such as Europe/Berlin.'),
    overlap: z
      .enum(overlapPolicies)
      .default('skip')
      .describe('What to do if the previous experiment is still active.'),
    paused: z.boolean().default(false).describe('A paused schedule submits nothing.'),
    experiment: Document.describe('A spec, a pipeline, a sweep or a call of a template.'),
  },
  status: {
    next_run: Time.nullable().describe('null while the schedule is paused.'),
    last_runs: z.array(ScheduledRun).describe('Newest first.'),
  },
  versioned: false,
  shareLevels: ['read', 'write', 'admin'],
  examples: [
    { cron: '0 2 * * *', experiment: { name: 'report', command: 'true' } },
    { cron: '@weekly', experiment: { name: 'report', command: 'true' } },
  ],
})
export type Schedule = z.output<typeof scheduleKind.resource>

/** Returns the arguments of the PUT that pauses or resumes a schedule. */
export const pauseRequest = ({ id, cron, time_zone, overlap, experiment }: Schedule, paused: boolean) => ({
  params: { schedule: id },
  body: { cron, time_zone, overlap, experiment, paused },
})
