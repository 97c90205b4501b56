import { z } from 'zod'
import { line, ResourceVersion, Sha256, Time } from '../grammar/text.ts'

/** Versions are ordered by their three numbers. */
export const ReleaseVersion = z
  .string()
  .regex(/^(0|[1-9]\d{0,5})(\.(0|[1-9]\d{0,5})){2}$/, 'expected a version such as 1.4.0')

/** Negative when `a` is older. What is no version counts as older than all. */
export function compareVersions(a: string, b: string): number {
  const [left, right] = [numbersOf(a), numbersOf(b)]
  for (let at = 0; at < 3; at++) {
    const difference = (left[at] ?? 0) - (right[at] ?? 0)
    if (difference) return difference
  }
  return 0
}

const numbersOf = (version: string): number[] =>
  ReleaseVersion.safeParse(version).success ? version.split('.').map(Number) : [-1, 0, 0]

const ReleaseFile = z.object({
  name: z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,150}$/, 'expected the name of a file'),
  kind: z
    .enum(['agent', 'package', 'desktop'])
    .describe('agent: what agents install by themselves; package: for a host by hand; desktop: the console.'),
  platform: line(40).describe('Such as linux-x64.'),
  bytes: z.int().min(1),
  sha256: Sha256,
})

/** What a release's signature is over. */
export const ReleaseManifest = z
  .object({
    format: z.literal(1, 'expected a release of a kind that this version knows'),
    product: z.literal('submarine-docker-cluster'),
    version: ReleaseVersion,
    upgrades_from: ReleaseVersion.describe('The oldest version that it can follow.'),
    state_level: z.int().min(1).describe('The newest form of the replicated state that its agents write.'),
    files: z.array(ReleaseFile).min(1).max(50),
  })
  .meta({ id: 'ReleaseManifest' })
export type ReleaseManifest = z.output<typeof ReleaseManifest>

/** A version that the cluster keeps and can upgrade itself to. */
export const Release = z
  .object({
    version: ReleaseVersion,
    upgrades_from: ReleaseVersion,
    state_level: z.int(),
    files: z.array(ReleaseFile),
    bytes: z.int(),
    copies: z.int().describe('On how many nodes it lies.'),
    imported_at: Time,
    imported_by: z.string(),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Release' })
export type Release = z.output<typeof Release>

export const UpgradeRequest = z.strictObject({ version: ReleaseVersion }).meta({ id: 'UpgradeRequest' })
export type UpgradeRequest = z.output<typeof UpgradeRequest>

/** Where the cluster's agents are on their way to a version. */
export const Upgrade = z
  .object({
    state: z
      .enum(['none', 'running', 'paused', 'failed', 'done'])
      .describe('none: there never was one. failed: stopped, see message.'),
    direction: z.enum(['forward', 'back']).describe('back: it is rolled back, or was.'),
    version: z
      .string()
      .nullable()
      .describe('The version that all are to run; of a roll-back, that they leave.'),
    started_at: Time.nullable(),
    started_by: z.string().nullable(),
    turn: z.string().nullable().describe('Id of the node that is being upgraded now.'),
    message: z.string().nullable().describe('What it waits for, or why it stopped.'),
    no_way_back: z
      .string()
      .nullable()
      .describe('Why the agents cannot return to what they ran before; null: they can.'),
    state_level: z.int().describe('The form of the replicated state that is written now.'),
    nodes: z.array(
      z.object({
        node: z.string(),
        name: z.string(),
        version: z.string().nullable().describe('That it runs; null until it first reported.'),
        before: z.string().nullable().describe('That it ran before this upgrade.'),
        state: z
          .enum(['waiting', 'upgrading', 'done'])
          .nullable()
          .describe('null where no upgrade concerns it.'),
        by_itself: z.boolean().describe('It can install versions by itself, as agents of a service do.'),
      }),
    ),
  })
  .meta({ id: 'Upgrade' })
export type Upgrade = z.output<typeof Upgrade>
