import { z } from 'zod'
import { runStates } from '../workload/states.ts'

/** The data that a user has stored, in bytes. Replicas count once, and so does content that several parts share. */
export const StorageUsage = z
  .object({
    user: z.string(),
    used: z.int(),
    limit: z.int().describe('The storage quota that applies to the user.'),
    uploads: z.int().describe('Uploaded code and files.'),
    outputs: z.int().describe('Output files, logs and metrics, including those of earlier attempts.'),
    volumes: z.int(),
    models: z.int().describe('Model versions, except the files that count as outputs or uploads.'),
    images: z.int().describe('Imported and built images. A layer that several of them share counts once.'),
    trash: z.int().default(0).describe('The bytes that emptying the trash would free.'),
  })
  .meta({ id: 'StorageUsage' })
export type StorageUsage = z.infer<typeof StorageUsage>

/** The kinds of resource that store directories. */
export const browsableKinds = ['model', 'dataset', 'volume'] as const

export const StorageQuery = z.object({
  of: z
    .string()
    .min(1)
    .max(200)
    .optional()
    .describe(
      'Also list the largest directories of an experiment, `model:NAME`, `dataset:NAME` or `volume:NAME`.',
    ),
})

const DirectorySize = z.object({
  task: z.string().optional().describe('The task of an experiment, such as `worker-0`.'),
  version: z.int().optional().describe('The version of a model or dataset.'),
  conflict: z.int().optional().describe('The conflict copy of a volume.'),
  path: z.string().describe('Empty for the top level.'),
  files: z.int().describe('Files and symlinks, at any depth.'),
  bytes: z.int().describe('Their total size, as in `du --apparent-size --count-links`.'),
})

/** A user's storage usage, and the objects that take the most space. */
export const StorageReport = z
  .object({
    ...StorageUsage.shape,
    largest: z
      .array(
        z.object({
          id: z.string(),
          name: z.string(),
          state: z.enum(runStates),
          created_at: z.string(),
          outputs: z.int().describe('Bytes of output files, logs and metrics.'),
          code: z.int().describe('Bytes of uploaded code. Experiments can share these bytes.'),
        }),
      )
      .describe('The 20 largest experiments, the largest first.'),
    resources: z
      .array(
        z.object({
          kind: z.enum([...browsableKinds, 'trash']),
          id: z.string(),
          name: z.string(),
          bytes: z.int().describe('The size of all versions, including content that other objects share.'),
        }),
      )
      .describe('The 20 largest models, datasets, volumes and entries of the trash, the largest first.'),
    directories: z
      .array(DirectorySize)
      .optional()
      .describe('With `of`: the 50 largest directories, the largest first.'),
  })
  .meta({ id: 'StorageReport' })
export type StorageReport = z.infer<typeof StorageReport>

export const PruneResult = z
  .object({ freed: z.int().describe('Bytes that no longer count against the quota.') })
  .meta({ id: 'PruneResult' })
export type PruneResult = z.infer<typeof PruneResult>

export const diskGroups = ['team', 'user', 'category', 'node'] as const
export type DiskGroup = (typeof diskGroups)[number]

const DiskShare = z
  .object({
    name: z.string().nullable().describe('Null for data without a team or an owner.'),
    bytes: z.int().describe('Replicas count once.'),
    disk_bytes: z.int().describe('All replicas on the nodes.'),
    limit: z.int().nullable().describe('The storage quota of a team.'),
  })
  .meta({ id: 'DiskShare' })
export type DiskShare = z.infer<typeof DiskShare>

/** The same stored data grouped in four ways, the largest group first. */
export const DiskUsage = z.record(z.enum(diskGroups), z.array(DiskShare)).meta({ id: 'DiskUsage' })
export type DiskUsage = z.infer<typeof DiskUsage>
