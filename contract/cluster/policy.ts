import { z } from 'zod'
import { parsedBy } from '../workload/scheduling-input.ts'
import type { FieldError } from '../api/problem-schema.ts'
import { line } from '../grammar/text.ts'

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

/** Whom a part of the policy is for. */
const Subject = z
  .string({ error: 'expected *, user:NAME or team:NAME' })
  .regex(/^(\*|(user|team):[A-Za-z0-9][A-Za-z0-9._-]{0,62})$/, 'expected *, user:NAME or team:NAME')
const Subjects = z.array(Subject).max(200).describe('Each entry is *, user:NAME or team:NAME.')

/** Folders that are the host itself, or lead into it; no policy gives them away. */
const hostFolders = [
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
const within = (path: string, folder: string) =>
  path === folder || path.startsWith(folder === '/' ? '/' : `${folder}/`)
const ofTheHost = (path: string) =>
  hostFolders.some((folder) => within(path, folder) || within(folder, path)) || /\.sock$/.test(path)

/** Files of memory and disks, and GPUs, which the scheduler hands out. */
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
      .describe('Host directories that can be mounted. Their subdirectories cannot be mounted separately.'),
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
  })
  .superRefine(({ mounts }, ctx) => {
    // What is written through one mount could turn the other's place into a link to anywhere.
    for (const [at, { path }] of mounts.entries())
      if (mounts.some((other, index) => index !== at && within(path, other.path)))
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

const Mount = z.strictObject({ path: HostPath, target: HostPath, read_only: z.boolean() })
const taken = ['/code', '/output', '/etc', '/proc', '/sys', '/dev', '/run', '/home', '/root', '/tmp']
function checkMount(mount: z.output<typeof Mount>): z.output<typeof Mount> | { error: string } {
  const { target } = mount
  return target === '/' || taken.includes(target) || /^\/(proc|sys|dev|etc|run|var\/run)(\/|$)/.test(target)
    ? { error: `cannot mount at ${target}; use a target such as /data` }
    : mount
}

/** `/data`, `/data:/mnt/data`, `/data:/mnt/data:rw`; read-only unless it is said otherwise. */
function parseMount(input: string): z.output<typeof Mount> | { error: string } {
  const expected = { error: 'expected PATH, PATH:TARGET, or PATH:TARGET:rw' }
  const [path = '', target = path, mode = 'ro', ...rest] = input.split(':')
  if (rest.length || !['ro', 'rw'].includes(mode)) return expected
  const read = Mount.safeParse({ path, target, read_only: mode === 'ro' })
  return read.success ? checkMount(read.data) : expected
}

const MountInput = z.union(
  [
    parsedBy(line(2100), parseMount),
    parsedBy(
      z
        .strictObject({ path: HostPath, target: HostPath.optional(), read_only: z.boolean().default(true) })
        .transform(({ path, target = path, read_only }) => ({ path, target, read_only })),
      checkMount,
    ),
  ],
  { error: 'expected a mount such as /data:/mnt/data:rw' },
)

/** The spec fields that request host access. Each must be allowed by the container policy. */
export const containerInput = {
  mounts: z
    .array(MountInput)
    .max(32)
    .optional()
    .describe('Host directories to mount, such as /data:/mnt/data:rw.'),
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

/** Returns an error for each request that the policy does not allow for this user. */
export function policyFaults(asks: ContainerAsks, policy: ContainerPolicy, who: PolicySubject): FieldError[] {
  const mine = new Set(['*', `user:${who.name}`, ...who.teams.map((team) => `team:${team}`)])
  const isFor = (subjects: readonly string[]) => subjects.some((subject) => mine.has(subject))
  const faults: FieldError[] = []
  const refuse = (pointer: string, what: string, where: string) =>
    faults.push({
      pointer,
      message: `the container policy does not allow ${who.name} ${what}; ask an admin to add it to ${where} (submarine policy set)`,
    })
  for (const [at, { path, read_only }] of (asks.mounts ?? []).entries()) {
    const rule = policy.mounts.find((each) => each.path === path && isFor(each.for))
    if (!rule) refuse(`/mounts/${at}`, `to mount the host path ${path}`, '"mounts"')
    else if (rule.read_only && !read_only)
      refuse(`/mounts/${at}`, `to write to the host path ${path}`, '"mounts", with read_only: false')
  }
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
