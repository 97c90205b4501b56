// Deletion plans and the trash. See docs/design/files.md#deletion-and-quotas.
import { z } from 'zod'
import { Time } from '../grammar/text.ts'
import { kindNames } from '../kinds/index.ts'

/** `outputs` are some files of an experiment. Deleting `trash` purges entries of the trash. */
const otherKinds = [
  'experiment',
  'outputs',
  'run',
  'model_version',
  'image',
  'team',
  'user',
  'trash',
] as const
export const DeletionKind = z.enum([...otherKinds, ...kindNames])
export type DeletionKind = z.infer<typeof DeletionKind>

/** A plan lists at most this many objects, and as many dependants. */
export const maxListed = 1000

export const maxTargets = 1000

export const DeletionTarget = z.strictObject({
  kind: DeletionKind,
  ref: z
    .string()
    .min(1)
    .max(500)
    .describe(
      'A name or ID. A model version is `MODEL@VERSION`. For `trash`: the ID of an entry, `user:NAME` for all entries of an owner, or `user:*`.',
    ),
  paths: z
    .array(z.string().min(1).max(4096))
    .max(1000)
    .optional()
    .describe('For `outputs`: files, directories or glob patterns.'),
  task: z.string().max(200).optional().describe('For `outputs`: only this task. Default: all tasks.'),
  keep_best: z
    .int()
    .min(1)
    .optional()
    .describe('For the `outputs` of a sweep: leave out this many best trials.'),
})
export type DeletionTarget = z.infer<typeof DeletionTarget>

export const DeletionRequest = z
  .strictObject({
    targets: z.array(DeletionTarget).min(1).max(maxTargets),
    dry_run: z.boolean().default(false).describe('Only return the plan.'),
    force: z
      .boolean()
      .default(false)
      .describe('Also delete what is pinned or in use. The dependants then fail.'),
    permanent: z.boolean().default(false).describe('Bypass the trash.'),
    digest: z
      .string()
      .max(64)
      .optional()
      .describe('From a dry run. Nothing is deleted if the plan has changed since.'),
  })
  .meta({ id: 'DeletionRequest' })
export type DeletionRequest = z.output<typeof DeletionRequest>

export const PlannedObject = z.object({
  kind: z.string().describe('A kind of target, or a part of one, such as `token`.'),
  id: z.string().nullable().describe('Null for a group of objects.'),
  name: z.string().nullable().describe('Null for a group of objects.'),
  owner: z.string().nullable(),
  count: z.int().describe('The number of objects in a group, or of files for `outputs`. Otherwise 1.'),
  bytes: z.int().describe('The size, including content that other objects share.'),
  action: z.enum(['trash', 'delete', 'stop', 'keep']).describe('`delete` cannot be undone.'),
})
export type PlannedObject = z.infer<typeof PlannedObject>

export const Dependant = z.object({
  target: z.string().describe('The name of the object to delete.'),
  reason: z
    .enum(['uses', 'pinned', 'active', 'lineage', 'rollback'])
    .describe(
      'The dependant uses the target, or is the target or a part of it, and is pinned or still active. `lineage`: it is a model version that came from the target. `rollback`: an earlier revision of this endpoint needs the target.',
    ),
  kind: z.string(),
  name: z.string().nullable().describe('Null if you cannot see the dependant.'),
  owner: z.string().nullable(),
  blocks: z.boolean().describe('Whether the deletion needs `force`.'),
  can_force: z.boolean().describe('Whether you may use `force`.'),
  fallback: z
    .string()
    .optional()
    .describe('The ID of an older experiment with the same name, which the dependant would use instead.'),
  hint: z.string().optional().describe('What to do, if `force` does not help.'),
})
export type Dependant = z.infer<typeof Dependant>

export const DeletionPlan = z
  .object({
    digest: z.string().describe('Identifies the objects and dependants. It does not depend on `force`.'),
    objects: z.array(PlannedObject).describe('Beyond 1,000 objects, the rest are grouped by kind and owner.'),
    dependants: z.array(Dependant).describe('The first 1,000, starting with those that block.'),
    freed: z
      .object({
        quota: z.array(z.object({ user: z.string(), bytes: z.int() })),
        disk: z.int().nullable().describe('Bytes on all nodes together. Only admins see it.'),
        estimated: z
          .boolean()
          .optional()
          .describe('Set if some lists of files could not be read in time. Less may be freed.'),
      })
      .describe('The space that is free once the objects have also left the trash.'),
    restorable_until: Time.nullable().describe('Null if nothing moves to the trash.'),
    trash: z.array(z.string()).describe('The IDs of the new entries of the trash. Empty after a dry run.'),
  })
  .meta({ id: 'DeletionPlan' })
export type DeletionPlan = z.infer<typeof DeletionPlan>

export const TrashEntry = z
  .object({
    id: z.string(),
    kind: DeletionKind,
    name: z.string().describe('The name before the deletion, without the owner.'),
    detail: z
      .string()
      .nullable()
      .describe('The ID of an experiment, the paths of outputs, or the project of a run.'),
    owner: z.string(),
    team: z.string().nullable(),
    bytes: z.int().describe('The size, including content that other objects share.'),
    deleted_by: z.string().nullable(),
    deleted_at: Time,
    expires_at: Time,
  })
  .meta({ id: 'TrashEntry' })
export type TrashEntry = z.infer<typeof TrashEntry>

export const RestoreRequest = z.strictObject({
  name: z.string().min(1).max(63).optional().describe('A new name for a resource whose name is taken.'),
})
export type RestoreRequest = z.infer<typeof RestoreRequest>

export const Restored = z.object({ kind: DeletionKind, id: z.string(), name: z.string() })
export type Restored = z.infer<typeof Restored>
