// Giving work to another user or team. See docs/design/credentials.md#handovers.
import { z } from 'zod'
import { Reason } from '../api/reason.ts'
import { Name } from '../grammar/text.ts'
import { kindNames } from '../kinds/index.ts'
import { JobScope } from '../kinds/project.ts'

export const handoverKinds = ['user', 'team', 'experiment', ...kindNames] as const

export const HandoverRequest = z
  .strictObject({
    kind: z.enum(handoverKinds).describe('`user` and `team` mean all of their work.'),
    ref: z.string().min(1).max(200).describe('A name or ID. A user or team may be deleted.'),
    to: z.string().regex(/^(user|team):[\w.-]{1,63}$/, 'expected user:NAME or team:NAME'),
    owner: Name.optional().describe(
      'For a team: the member who becomes the owner, and whose quota is charged. Default: a team admin.',
    ),
    force: z
      .boolean()
      .default(false)
      .describe('Also hand over resources whose names the receiver uses. Those then need their full ID.'),
    dry_run: z.boolean().default(false).describe('Only return the plan.'),
    digest: z
      .string()
      .max(64)
      .optional()
      .describe('From a dry run. Nothing is handed over if the plan has changed since.'),
  })
  .meta({ id: 'HandoverRequest' })
export type HandoverRequest = z.output<typeof HandoverRequest>

export const OfferAcceptance = HandoverRequest.pick({ force: true, dry_run: true, digest: true }).meta({
  id: 'OfferAcceptance',
})
export type OfferAcceptance = z.output<typeof OfferAcceptance>

export const OfferRequest = HandoverRequest.pick({ dry_run: true, digest: true })
  .extend({
    to: Name.describe('The user who can accept the project. They get read access to its runs at once.'),
    jobs: JobScope.optional().describe(
      'Which of your jobs go with it. Default: `masked`. Required for a default project.',
    ),
  })
  .meta({ id: 'OfferRequest' })
export type OfferRequest = z.output<typeof OfferRequest>

export const HandoverObject = z.object({
  kind: z.string(),
  name: z.string().nullable().describe('For runs: their project. Null for a group of objects.'),
  count: z.int(),
  bytes: z.int().describe('The size, including content that other objects share.'),
  to: z.object({ owner: z.string(), team: z.string().nullable() }).nullable().describe('Null if it stays.'),
  notes: z.array(Reason).describe('Why the object stays, or what else changes.'),
})
export type HandoverObject = z.infer<typeof HandoverObject>

export const HandoverPlan = z
  .object({
    digest: z.string(),
    objects: z.array(HandoverObject),
    charged: z
      .array(z.object({ subject: z.string(), bytes: z.int() }))
      .describe('The bytes that are added to the storage of each `user:NAME` and `team:NAME`.'),
    commands: z.array(z.string()).describe('Shell commands to run as root on the file server afterwards.'),
  })
  .meta({ id: 'HandoverPlan' })
export type HandoverPlan = z.infer<typeof HandoverPlan>
