import { z } from 'zod'
import { MessageSchema } from '../api/reason.ts'
import { Time } from '../grammar/text.ts'
import { ImageInput } from './images.ts'

const checkNames = [
  'cluster',
  'agent',
  'clock',
  'disk',
  'certificate',
  'mount',
  'ports',
  'computer',
  'packages',
  'docker',
  'network',
  'container',
  'limits',
  'gpu',
  'cuda',
  'suspend',
  'pytorch',
  'all-reduce',
  'data',
] as const

export const maxDetailLength = 240

/** One line of the doctor's results. */
export const DoctorCheck = z
  .object({
    node: z.string().max(100).nullable().describe('Node name, or null for the whole cluster.'),
    check: z.enum(checkNames),
    status: z.enum(['passed', 'warning', 'failed', 'skipped']),
    message: z.string().max(4000).describe('The finding, or the reason why the check was skipped.'),
    fix: z.string().max(4000).optional().describe('Set for a failure or a warning.'),
    details: z
      .array(z.string().max(maxDetailLength))
      .max(100)
      .optional()
      .describe(
        'The versions of PyTorch, CUDA and NCCL. After a failure, also the end of the test job’s log. For `data`, the affected items.',
      ),
    text: MessageSchema.optional(),
    fix_text: MessageSchema.optional(),
  })
  .meta({ id: 'DoctorCheck' })
export type DoctorCheck = z.infer<typeof DoctorCheck>

export const DoctorPort = z.object({
  purpose: z.enum(['api', 'gateway', 'sessions', 'ranks', 'frameworks']),
  port: z.int().describe('For a range, one port in it.'),
})
export type DoctorPort = z.infer<typeof DoctorPort>

export const DoctorEvent = z
  .discriminatedUnion('type', [
    z.object({ type: z.literal('check'), result: DoctorCheck }),
    z.object({ type: z.literal('progress'), message: z.string(), text: MessageSchema }),
    z
      .object({
        type: z.literal('ports'),
        now: Time.describe('The time on most nodes.'),
        nodes: z.array(z.object({ node: z.string(), host: z.string(), ports: z.array(DoctorPort) })),
      })
      .describe('The ports that users need. They accept connections only briefly, so try them at once.'),
    z.object({ type: z.literal('done') }).describe('The last event. Without it, the results are incomplete.'),
  ])
  .meta({ id: 'DoctorEvent' })
export type DoctorEvent = z.infer<typeof DoctorEvent>

export const DoctorRequest = z
  .strictObject({
    pytorch: z
      .boolean()
      .optional()
      .describe(
        'Install PyTorch as a job would, compute on each free GPU, and run all-reduces in and between the nodes.',
      ),
    image: ImageInput.optional().describe('Run the same tests with the PyTorch of this image instead.'),
    data: z
      .boolean()
      .optional()
      .describe('Read all stored data, repair bad copies, and list what has too few copies.'),
  })
  .meta({ id: 'DoctorRequest' })
export type DoctorRequest = z.infer<typeof DoctorRequest>

export const DoctorReportRequest = z
  .strictObject({ checks: z.array(DoctorCheck).max(5000).default([]).describe('The results to include.') })
  .meta({ id: 'DoctorReportRequest' })

/** The attachment for a bug report. It is meant to be read, and its details can change between versions. */
export const DoctorReport = z
  .object({
    created_at: Time,
    version: z.string(),
    cluster: z.record(z.string(), z.unknown()),
    checks: z.array(DoctorCheck),
    nodes: z.array(z.looseObject({ name: z.string(), log: z.array(z.string()) })),
  })
  .meta({ id: 'DoctorReport' })
export type DoctorReport = z.infer<typeof DoctorReport>
