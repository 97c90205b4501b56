import { z } from 'zod'
import { line, ResourceVersion, Sha256, Time } from '../grammar/text.ts'
import { MessageSchema } from '../api/reason.ts'

/** Versions are ordered by their three numbers. */
export const ReleaseVersion = z
  .string()
  .regex(/^(0|[1-9]\d{0,5})(\.(0|[1-9]\d{0,5})){2}$/, 'expected a version such as 1.4.0')

/** Returns a negative number if `a` is older. Invalid versions sort before all others. */
export function compareVersions(a: string, b: string): number {
  const left = numbersOf(a)
  const right = numbersOf(b)
  for (let at = 0; at < 3; at++) {
    const difference = (left[at] ?? 0) - (right[at] ?? 0)
    if (difference) return difference
  }
  return 0
}

const numbersOf = (version: string): number[] =>
  ReleaseVersion.safeParse(version).success ? version.split('.').map(Number) : [-1, 0, 0]

const ReleaseFile = z.object({
  name: z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,150}$/, 'expected a file name'),
  kind: z
    .enum(['agent', 'package', 'desktop'])
    .describe(
      '`agent`: used by rolling upgrades. `package`: for manual installation. `desktop`: the desktop app.',
    ),
  platform: line(40).describe('Platform, such as linux-x64.'),
  bytes: z.int().min(1),
  sha256: Sha256,
})

/** The signed manifest of a release. */
export const ReleaseManifest = z
  .object({
    format: z.literal(1, 'unsupported release format'),
    product: z.literal('submarine-docker-cluster'),
    version: ReleaseVersion,
    upgrades_from: ReleaseVersion.describe('Oldest version that can be upgraded to this release.'),
    state_level: z.int().min(1).describe('Latest state format that this release writes.'),
    files: z.array(ReleaseFile).min(1).max(50),
  })
  .meta({ id: 'ReleaseManifest' })
export type ReleaseManifest = z.output<typeof ReleaseManifest>

/** An imported release that the cluster can upgrade to. */
export const Release = z
  .object({
    version: ReleaseVersion,
    upgrades_from: ReleaseVersion,
    state_level: z.int(),
    files: z.array(ReleaseFile),
    bytes: z.int(),
    copies: z.int().describe('Number of nodes that store the release.'),
    imported_at: Time,
    imported_by: z.string(),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Release' })
export type Release = z.output<typeof Release>

export const UpgradeRequest = z.strictObject({ version: ReleaseVersion }).meta({ id: 'UpgradeRequest' })
export type UpgradeRequest = z.output<typeof UpgradeRequest>

/** The progress of a rolling upgrade. */
export const Upgrade = z
  .object({
    state: z
      .enum(['none', 'running', 'paused', 'failed', 'done'])
      .describe('`none`: no upgrade was ever started. `failed`: the upgrade stopped; see `message`.'),
    direction: z.enum(['forward', 'back']).describe('`back` means a rollback.'),
    version: z
      .string()
      .nullable()
      .describe('Target version. For a rollback, the version that is being rolled back.'),
    started_at: Time.nullable(),
    started_by: z.string().nullable(),
    turn: z.string().nullable().describe('ID of the node that is being upgraded.'),
    message: z.string().nullable().describe('What the upgrade is waiting for, or why it stopped.'),
    text: MessageSchema.nullable().optional().describe('`message` as a key and arguments.'),
    no_way_back_text: MessageSchema.nullable().optional(),
    no_way_back: z
      .string()
      .nullable()
      .describe('Reason why a rollback is not possible, or null if it is possible.'),
    state_level: z.int().describe('State format currently in use.'),
    nodes: z.array(
      z.object({
        node: z.string(),
        name: z.string(),
        version: z.string().nullable().describe('Running version. Null until the node first reports it.'),
        before: z.string().nullable().describe('Version before this upgrade.'),
        state: z
          .enum(['waiting', 'upgrading', 'done'])
          .nullable()
          .describe('Null if the node is not part of an upgrade.'),
        by_itself: z
          .boolean()
          .describe('Whether the agent can upgrade itself, which requires running as a service.'),
      }),
    ),
  })
  .meta({ id: 'Upgrade' })
export type Upgrade = z.output<typeof Upgrade>
