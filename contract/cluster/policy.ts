import { z } from 'zod'
import { parsedBy } from '../workload/scheduling-input.ts'
import type { FieldError } from '../api/problem-schema.ts'
import { parseDestination } from '../grammar/destination.ts'
import { line } from '../grammar/text.ts'
import type { Invalid } from '../messages/validation.ts'

const HostPath = line(1024)
  .regex(/^\/[^,:]*$/, 'expected an absolute path without ":" or ","')
  .refine(
    (path) =>
      path === '/' ||
      path
        .slice(1)
        .split('/')
        .every((part) => !['', '.', '..'].includes(part)),
    'expected a path without ".", "..", empty segments or a trailing "/"',
  )

/** The users that a rule applies to. */
const Subject = z
  .string({ error: 'expected *, user:NAME or team:NAME' })
  .regex(/^(\*|(user|team):[A-Za-z0-9][A-Za-z0-9._-]{0,62})$/, 'expected *, user:NAME or team:NAME')
const Subjects = z.array(Subject).max(200).describe('Each entry is *, user:NAME or team:NAME.')

const Destinations = z
  .array(
    z
      .string()
      .refine(
        (text) => !!parseDestination(text),
        'expected an IP address or range with an optional port, such as 10.0.0.0/8, 10.0.0.5:2049 or [fd00::/8]:443',
      ),
  )
  .max(100)
  .default([])

/** Directories that give control of the host. No policy can allow them. */
export const systemDirectories = [
  '/bin',
  '/boot',
  '/dev',
  '/etc',
  '/lib',
  '/lib64',
  '/proc',
  '/root',
  '/run',
  '/sbin',
  '/sys',
  '/usr',
  '/var/lib/containerd',
  '/var/lib/docker',
  '/var/run',
] as const

/** Returns whether an absolute, normalized path is the directory or is below it. */
export const isWithin = (path: string, directory: string): boolean =>
  path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`)
const ofTheHost = (path: string) =>
  systemDirectories.some((system) => isWithin(path, system) || isWithin(system, path)) || /\.sock$/.test(path)

/** Devices that no policy can allow: raw memory, disks, and GPUs, which the scheduler allocates. */
const neverDevices =
  /^\/dev\/(nvidia|dri(\/|$)|kfd|mem$|kmem|port$|kmsg|sd|hd|vd|xvd|nvme|dm-|mapper|loop|md|bsg)/

/** The Linux capabilities that a policy can allow. The others would let a task escape its container. */
export const allowableCapabilities = [
  'AUDIT_WRITE',
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'IPC_LOCK',
  'KILL',
  'LEASE',
  'NET_BIND_SERVICE',
  'NET_RAW',
  'SETFCAP',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
  'SYS_NICE',
  'SYS_PTRACE',
  'SYS_RESOURCE',
] as const
const Capability = z.preprocess(
  (word) => (typeof word === 'string' ? word.toUpperCase().replace(/^CAP_/, '') : word),
  z.enum(allowableCapabilities, { error: `expected one of ${allowableCapabilities.join(', ')}` }),
)

/** The host access that containers may request, and who may request it. The default is none. */
export const ContainerPolicy = z
  .strictObject({
    mounts: z
      .array(
        z.strictObject({
          path: HostPath.refine(
            (path) => path !== '/' && !ofTheHost(path),
            'expected a directory such as /data; system directories cannot be mounted',
          ),
          read_only: z.boolean().default(true),
          for: Subjects,
        }),
      )
      .max(200)
      .default([])
      .describe('Host directories that can be mounted, as a whole or in part.'),
    devices: z
      .array(
        z.strictObject({
          path: HostPath.refine(
            (path) => path.startsWith('/dev/') && !neverDevices.test(path),
            'expected a device such as /dev/infiniband/uverbs0; request GPUs as resources',
          ),
          for: Subjects,
        }),
      )
      .max(200)
      .default([]),
    capabilities: z
      .array(z.strictObject({ name: Capability, for: Subjects }))
      .max(200)
      .default([]),
    host_network: Subjects.default([]).describe('Users and teams that can use the host network.'),
    root: Subjects.default([]).describe('Users and teams whose containers can run as root.'),
    apt: Subjects.optional().describe(
      'Users and teams that can add system packages to official images and to those of admins. Default: all users.',
    ),
    dockerfile: Subjects.optional().describe(
      'Users and teams that can build Dockerfiles, which run any command as root in a container. Default: only admins.',
    ),
    push: Subjects.optional().describe(
      'Users and teams that can push their images to configured registries, under their own prefix. Default: only admins.',
    ),
    network: z
      .strictObject({ allow: Destinations, deny: Destinations })
      .optional()
      .describe(
        'Destinations to `allow` or `deny` for all tasks, as ADDRESS[/PREFIX][:PORT]. The most specific entry applies. By default, only NFS ports and link-local addresses are denied.',
      ),
  })
  .superRefine(({ mounts }, ctx) => {
    // Reject nested paths: a task could use the outer mount to replace the inner path with a symlink.
    for (const [at, { path }] of mounts.entries())
      if (mounts.some((other, index) => index !== at && isWithin(path, other.path)))
        ctx.addIssue({
          code: 'custom',
          path: ['mounts', at, 'path'],
          message: 'must not be inside another directory in the list',
        })
  })
  .meta({ id: 'ContainerPolicy' })
export type ContainerPolicy = z.output<typeof ContainerPolicy>

export const defaultContainerPolicy: ContainerPolicy = {
  mounts: [],
  devices: [],
  capabilities: [],
  host_network: [],
  root: [],
}

/** The parts of the policy that concern images. Admins may always use them. */
export const imageActions = ['apt', 'dockerfile', 'push'] as const
export type ImageAction = (typeof imageActions)[number]

/** Returns the users and teams that may use an action, with its default applied. */
export const imageSubjects = (policy: Pick<ContainerPolicy, ImageAction>, action: ImageAction): string[] =>
  policy[action] ?? (action === 'apt' ? ['*'] : [])

const Mount = z.strictObject({ path: HostPath, target: HostPath, read_only: z.boolean() })
export type Mount = z.output<typeof Mount>

const taken = ['/code', '/output', '/home', '/root', '/tmp', '/var']
const withoutEndSlash = (path: string) => path.replace(/(?<=[^/])\/$/, '')

/** Normalizes and validates a mount. A relative target is below /code. */
export function readMount(path: string, target: string, read_only: boolean): Mount | Invalid {
  const absolute = target.startsWith('/') ? target : `/code/${target.replace(/^\.(\/|$)/, '')}`
  const read = Mount.safeParse({ path: withoutEndSlash(path), target: withoutEndSlash(absolute), read_only })
  if (!read.success) return { error: read.error.issues[0]?.message ?? 'expected an absolute path' }
  const at = read.data.target
  return at === '/' || taken.includes(at) || /^\/(proc|sys|dev|etc|run|var\/run)(\/|$)/.test(at)
    ? { error: `cannot mount at ${at}; use a target such as /data` }
    : read.data
}

/** Parses `PATH`, `PATH:TARGET` or `PATH:TARGET:rw`. A mount is read-only by default. */
export function parseMount(input: string): Mount | Invalid {
  const [path = '', target = path, mode = 'ro', ...rest] = input.split(':')
  if (rest.length || !['ro', 'rw'].includes(mode))
    return { error: 'expected PATH, PATH:TARGET, or PATH:TARGET:rw' }
  if (target === 'ro' || target === 'rw')
    return { error: `expected a target before ":${target}", such as ${path}:${path}:${target}` }
  return readMount(path, target, mode === 'ro')
}

/** Formats a mount in the syntax that `parseMount` reads. */
export const formatMount = ({ path, target, read_only }: Mount): string =>
  read_only && target === path ? path : `${path}:${target}${read_only ? '' : ':rw'}`

const MountInput = parsedBy(
  z.union(
    [
      line(2100),
      z.strictObject({
        path: line(1024),
        target: line(1024).optional(),
        read_only: z.boolean().default(true),
      }),
    ],
    { error: 'expected a mount such as /data:/mnt/data:rw' },
  ),
  (input): Mount | Invalid =>
    typeof input === 'string'
      ? parseMount(input)
      : readMount(input.path, input.target ?? input.path, input.read_only),
)

/** Docker would create the inner mount point in a host directory that other tasks can change at the same time. */
function checkTargets(mounts: Mount[], ctx: z.RefinementCtx): void {
  for (const [at, { target }] of mounts.entries()) {
    const outer = mounts.find((other, index) => index !== at && isWithin(target, other.target))
    if (outer)
      ctx.addIssue({
        code: 'custom',
        path: [at],
        message: `the target ${target} overlaps the mount at ${outer.target}; use a separate target`,
      })
  }
}

/** The spec fields that request host access. Each must be allowed by the container policy. */
export const containerInput = {
  mounts: z
    .array(MountInput)
    .max(32, { abort: true })
    .superRefine(checkTargets, { when: ({ issues }) => issues.length === 0 })
    .optional()
    .describe('Host directories or files to mount, as PATH[:TARGET[:rw]]. A relative target is below /code.'),
  devices: z
    .array(HostPath)
    .max(32)
    .optional()
    .describe('Host devices to add, such as /dev/infiniband/uverbs0.'),
  capabilities: z
    .array(Capability)
    .max(32)
    .optional()
    .describe('Linux capabilities to add, such as SYS_PTRACE. Requires `user: root`.'),
  network: z
    .literal('host', { error: 'expected host, or omit the field' })
    .optional()
    .describe('Set to `host` to use the host network.'),
  user: z
    .literal('root', { error: 'expected root, or omit the field' })
    .optional()
    .describe('Set to `root` to run as root instead of the owner’s UID.'),
}
export const containerFields = {
  mounts: z.array(Mount).optional(),
  devices: z.array(z.string()).optional(),
  capabilities: z.array(z.string()).optional(),
  network: z.literal('host').optional(),
  user: z.literal('root').optional(),
}
/** The host access that a workload requests. */
export type ContainerAsks = { [K in keyof typeof containerFields]?: z.output<(typeof containerFields)[K]> }

/** Returns the host access fields that are set and not empty. */
export function containerAsks(given: { readonly [K in keyof ContainerAsks]?: unknown }): ContainerAsks {
  const some = Object.keys(containerFields).flatMap((key) => {
    const value = given[key as keyof ContainerAsks]
    return value === undefined || (Array.isArray(value) && value.length === 0) ? [] : [[key, value]]
  })
  return Object.fromEntries(some) as ContainerAsks
}

/** The owner of a workload and their teams. */
export interface PolicySubject {
  readonly name: string
  readonly teams: readonly string[]
}

/** Whether a list of `*`, `user:NAME` and `team:NAME` includes a user. */
export const isAmong = (subjects: readonly string[], { name, teams }: PolicySubject): boolean =>
  ['*', `user:${name}`, ...teams.map((team) => `team:${team}`)].some((one) => subjects.includes(one))

/** Returns the mount rules that apply to a user. */
export const mountRulesFor = (policy: ContainerPolicy, who: PolicySubject): ContainerPolicy['mounts'] =>
  policy.mounts.filter((rule) => isAmong(rule.for, who))

/** A device rule for this directory gives distributed experiments the RDMA devices of their nodes. */
export const infinibandDirectory = '/dev/infiniband'

export const allowsInfiniband = (policy: ContainerPolicy, who: PolicySubject): boolean =>
  policy.devices.some((rule) => rule.path === infinibandDirectory && isAmong(rule.for, who))

/** A host directory that the caller may mount. */
export const AllowedMount = z
  .object({
    path: z.string(),
    read_only: z.boolean(),
    nodes: z.array(z.string()).describe('Names of the nodes on which the path exists.'),
  })
  .meta({ id: 'AllowedMount' })
export type AllowedMount = z.infer<typeof AllowedMount>

/** Returns an error for each request that the policy does not allow for this user. */
export function policyFaults(
  asks: ContainerAsks & { models?: readonly { path?: string | undefined }[] | undefined },
  policy: ContainerPolicy,
  who: PolicySubject,
): FieldError[] {
  const isFor = (subjects: readonly string[]) => isAmong(subjects, who)
  const faults: FieldError[] = []
  const refuse = (pointer: string, what: string, where: string) =>
    faults.push({
      pointer,
      message: `the container policy does not allow ${who.name} ${what}; ask an admin to add it to ${where} (submarine admin policy set)`,
    })
  for (const [at, { path, read_only }] of (asks.mounts ?? []).entries()) {
    const rule = mountRulesFor(policy, who).find((each) => isWithin(path, each.path))
    if (!rule) refuse(`/mounts/${at}`, `to mount the host path ${path}`, '"mounts"')
    else if (rule.read_only && !read_only)
      refuse(`/mounts/${at}`, `to write to the host path ${path}`, '"mounts", with read_only: false')
  }
  for (const [at, { path }] of (asks.models ?? []).entries())
    if (path && !mountRulesFor(policy, who).some((rule) => isWithin(path, rule.path)))
      refuse(`/models/${at}`, `to mount the host path ${path}`, '"mounts"')
  for (const [at, path] of (asks.devices ?? []).entries())
    if (!policy.devices.some((rule) => rule.path === path && isFor(rule.for)))
      refuse(`/devices/${at}`, `to use the device ${path}`, '"devices"')
  for (const [at, name] of (asks.capabilities ?? []).entries())
    if (!policy.capabilities.some((rule) => rule.name === name && isFor(rule.for)))
      refuse(`/capabilities/${at}`, `to use the capability ${name}`, '"capabilities"')
    else if (asks.user !== 'root')
      faults.push({ pointer: `/capabilities/${at}`, message: 'requires "user: root"' })
  if (asks.network === 'host' && !isFor(policy.host_network))
    refuse('/network', 'to use the host network', '"host_network"')
  if (asks.user === 'root' && !isFor(policy.root)) refuse('/user', 'to run as root', '"root"')
  return faults
}
