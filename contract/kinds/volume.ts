import { z } from 'zod'
import { limits } from '../api/limits.ts'
import type { FieldError } from '../api/problem-schema.ts'
import { Reason } from '../api/reason.ts'
import { isWithin, readMount } from '../cluster/policy.ts'
import { parseSize } from '../grammar/bytes.ts'
import { line, Name, Sha256, Time } from '../grammar/text.ts'
import type { Invalid } from '../messages/validation.ts'
import { entryFields } from '../trees/entry.ts'
import { parsedBy } from '../workload/scheduling-input.ts'
import { defineKind, refPattern } from './define.ts'

/** The name of the volume that is mounted at a task's home directory. It is created on first use. */
export const homeVolume = 'home'

/** An old shared session stored its packages in the volume with this prefix and the session's name. */
export const packagesVolumePrefix = 'packages.'
export const defaultVolumeBytes = 10 * 1024 ** 3
/** The size of a volume that only the quota limits. */
export const unlimitedVolumeBytes = 1024 ** 5

const Workspace = z.object({
  session: Name,
  shared: z.boolean(),
  upload: Sha256.optional().describe('The code of its last start.'),
})

const ConflictCopy = z.object({
  id: z.int(),
  node: z.string().describe('Name of the node that had the volume.'),
  created_at: Time.describe('When the volume moved away from that node.'),
  files: z.int().nullable().describe('null until the node has returned and saved its files.'),
  bytes: z.int().nullable(),
  warning: Reason.nullable(),
})

const TeamWritable = z
  .boolean()
  .optional()
  .describe(
    'A team volume: the members of `team` mount it as OWNER/NAME, and the team’s quota pays. Set only at creation.',
  )

/** A spec names a team volume as `OWNER/NAME`, and any other by its bare name, so one never stands in for the other. */
export const namesTeamVolume = (name: string): boolean => name.includes('/')

/** A directory that outlives the tasks that mount it. Only its owner can mount it, unless it is a team volume. */
export const volumeKind = defineKind({
  kind: 'volume',
  plural: 'volumes',
  spec: {
    size: z.int().describe('Size limit in bytes.'),
    team_writable: TeamWritable,
    workspace: Workspace.optional().describe('Set if the sessions of one name work in it.'),
  },
  input: {
    size: parsedBy(z.union([z.string().max(100), z.number()]), parseSize)
      .optional()
      .describe('Size limit, such as 50Gi. Default: 10Gi, or the current size of an existing volume.'),
    team_writable: TeamWritable,
  },
  status: {
    state: z
      .enum(['idle', 'in_use', 'syncing', 'unsynced', 'unreachable'])
      .describe(
        '`unsynced`: the last sync was incomplete. `unreachable`: only a lost node has the newest files.',
      ),
    used_bytes: z.int(),
    node: z.string().nullable().describe('Name of the node that has the volume. null before its first use.'),
    shared_path: z
      .string()
      .nullable()
      .describe('Its directory, if it is on shared storage and not on a node.'),
    synced_at: Time.nullable(),
    has_newer_files: z
      .boolean()
      .optional()
      .describe('A task could write to it since its last complete sync, which is what downloads get.'),
    replicas: z.int().describe('Number of nodes that store the last sync.'),
    warning: Reason.nullable().describe('Why the last sync was incomplete.'),
    conflicts: z.array(ConflictCopy).describe('Files that a lost node had not synced when the volume moved.'),
  },
  versioned: false,
  shareLevels: ['read'],
  examples: [{ size: '1Gi' }, { size: '2Gi' }],
})
export type Volume = z.output<typeof volumeKind.resource>

export const VolumeFile = z.object(entryFields).meta({ id: 'VolumeFile' })
export type VolumeFile = z.output<typeof VolumeFile>

const VolumeMount = z.strictObject({
  name: z.string().regex(refPattern),
  target: z.string(),
  read_only: z.boolean(),
})
export type VolumeMount = z.output<typeof VolumeMount>

function readVolumeMount(name: string, target: string, read_only: boolean): VolumeMount | Invalid {
  if (!refPattern.test(name))
    return { error: 'expected the name of one of your volumes, or OWNER/NAME of a team volume' }
  const mount = readMount('/', target, read_only)
  return 'error' in mount ? mount : { name, target: mount.target, read_only }
}

/** Parses `NAME:TARGET` or `NAME:TARGET:ro`. A relative target is below /code. */
export function parseVolumeMount(input: string): VolumeMount | Invalid {
  const [name = '', target = '', mode = 'rw', ...rest] = input.split(':')
  if (rest.length || ['', 'ro', 'rw'].includes(target) || !['ro', 'rw'].includes(mode))
    return { error: 'expected NAME:TARGET or NAME:TARGET:ro, such as datasets:/data' }
  return readVolumeMount(name, target, mode === 'ro')
}

/** Formats a mount in the syntax that `parseVolumeMount` reads. */
export const formatVolumeMount = ({ name, target, read_only }: VolumeMount): string =>
  `${name}:${target}${read_only ? ':ro' : ''}`

const VolumeMountInput = parsedBy(
  z.union(
    [
      line(1100),
      z.strictObject({ name: line(127), target: line(1024), read_only: z.boolean().default(false) }),
    ],
    { error: 'expected a volume such as datasets:/data' },
  ),
  (input) =>
    typeof input === 'string'
      ? parseVolumeMount(input)
      : readVolumeMount(input.name, input.target, input.read_only),
)

/** The spec fields that mount volumes. */
export const volumesInput = {
  volumes: z
    .array(VolumeMountInput)
    .max(limits.volumesPerWorkload, `expected at most ${limits.volumesPerWorkload} volumes`)
    .optional()
    .describe(
      'Volumes to mount, as NAME:TARGET[:ro]. A team volume is named OWNER/NAME. A relative target is below /code.',
    ),
  home: z
    .boolean()
    .optional()
    .describe('Mount your home volume at the home directory. Default: only if `interactive` is set.'),
}
export const volumesFields = { volumes: z.array(VolumeMount).optional(), home: z.boolean().optional() }

interface VolumeFields {
  readonly volumes?: VolumeMount[] | undefined
  readonly home?: boolean | undefined
  readonly interactive?: boolean | undefined
}

/** Returns the volume fields that are set and not empty. */
export const volumeFieldsOf = ({ volumes, home }: VolumeFields) => ({
  ...(volumes?.length ? { volumes } : {}),
  ...(home === undefined ? {} : { home }),
})

/** A volume that a workload mounts. A target of null is the task's home directory. */
export type VolumeUse = Omit<VolumeMount, 'target'> & { readonly target: string | null }

/** Returns the volumes of a spec, including the home volume. Naming that one in `volumes` overrides its target. */
export function volumeUses({ volumes = [], interactive, home = interactive }: VolumeFields): VolumeUse[] {
  if (!home || volumes.some(({ name }) => name === homeVolume)) return volumes
  return [{ name: homeVolume, target: null, read_only: false }, ...volumes]
}

interface MountFields extends VolumeFields {
  readonly mounts?: readonly { readonly target: string }[] | undefined
  readonly inputs?: readonly { readonly target: string }[] | undefined
  readonly models?: readonly { readonly target: string }[] | undefined
  readonly loss_policy?: { readonly kind: string } | undefined
}

/** Returns the errors that involve several fields of a spec. */
export function faultsOfVolumes(spec: MountFields): FieldError[] {
  const uses = volumeUses(spec)
  const hasHome = uses.some(({ target }) => target === null)
  const faults: FieldError[] = []
  const all = (['mounts', 'inputs', 'volumes', 'models'] as const).flatMap((field) =>
    (spec[field] ?? []).map(({ target }, at) => ({ target, pointer: `/${field}/${at}` })),
  )
  // Docker would create the inner mount point in a directory that other tasks can change at the same time.
  for (const [at, { target, pointer }] of all.entries()) {
    const other = all.slice(0, at).find((one) => isWithin(target, one.target) || isWithin(one.target, target))
    if (other && /^\/(volumes|models)/.test(pointer))
      faults.push({ pointer, message: `overlaps the mount at ${other.target}; use a separate target` })
    else if (hasHome && /^\/home\/u\d+(\/|$)/.test(target))
      faults.push({ pointer, message: 'overlaps the home volume; use a target outside the home directory' })
  }
  for (const [at, { name }] of (spec.volumes ?? []).entries())
    if (spec.volumes?.findIndex((one) => one.name === name) !== at)
      faults.push({ pointer: `/volumes/${at}`, message: `the volume ${name} is already mounted` })
  if (spec.loss_policy?.kind === 'replace-now' && uses.some(({ read_only }) => !read_only))
    faults.push({
      pointer: '/loss_policy',
      message: 'replace-now could let two copies of the task write to a volume; use lease or hold',
    })
  return faults
}
