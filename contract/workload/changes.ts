// The parts of a submitted job that can change: when it is retried, or while it is pending.
import { z } from 'zod'
import { invalidSpecField } from '../api/problem.ts'
import { parseBytes, parseSize } from '../grammar/bytes.ts'
import { parseDuration } from '../grammar/duration.ts'
import { parseResourceRequest } from '../grammar/resource-request.ts'
import { parseCpu, parseGpu } from '../grammar/resources.ts'
import { Name } from '../grammar/text.ts'
import { parsedBy } from './scheduling-input.ts'
import { PriorityClass } from './scheduling.ts'
import type { RoleSpec, WorkloadSpec } from './spec.ts'

const Value = z.union([z.string().max(100), z.number()], { error: 'expected a string or a number' })

const ResourceChanges = z
  .strictObject({
    cpu: parsedBy(Value, parseCpu),
    memory: parsedBy(Value, parseSize),
    disk: parsedBy(Value, parseBytes),
    gpu: parsedBy(Value, parseGpu),
    'gpu.model': Value,
    'gpu.memory': Value,
    'gpu.mig': Value,
    'gpu.share': Value,
  })
  .partial()
type ResourceChanges = z.output<typeof ResourceChanges>

/** Fields that are left out keep their values. In the parsed form, sizes are bytes and `timeout` is in seconds. */
export const JobChanges = z
  .strictObject({
    resources: ResourceChanges.describe(
      'New resources for each task, such as {memory: 64Gi}. An empty string removes a GPU requirement.',
    ),
    role: Name.describe('The role whose resources change, if the job has several.'),
    timeout: parsedBy(Value, parseDuration).describe('New time limit, such as 12h or 2d.'),
    priority: PriorityClass.describe('New priority: low, normal or high.'),
    queue: Name.describe('New queue.'),
  })
  .partial()
export type JobChanges = z.output<typeof JobChanges>
export type JobChangesInput = z.input<typeof JobChanges>

/** Whether a request asks for any change. */
export const hasChanges = ({ resources = {}, timeout, priority, queue }: JobChangesInput): boolean =>
  [...Object.values(resources), timeout, priority, queue].some((value) => value !== undefined)

/** Returns a spec with the changes. Throws ProblemError `invalid_spec`. */
export function withChanges(spec: WorkloadSpec, changes: JobChanges): WorkloadSpec {
  const { resources = {}, timeout, priority, queue } = changes
  const changed = {
    ...spec,
    ...(hasChanges({ resources, timeout }) && { roles: withoutScriptOptions(spec) }),
    ...(timeout && { timeout_seconds: timeout }),
    ...(priority && { priority }),
    ...(queue && { queue }),
  }
  if (!hasChanges({ resources })) return changed
  const names = Object.keys(spec.roles)
  const name = changes.role ?? (names.length === 1 ? names[0] : undefined) ?? ''
  const role = names.includes(name) && changed.roles[name]
  if (!role)
    throw invalidSpecField(
      '/role',
      `expected one of the roles of ${spec.name}: ${names.join(', ')}`,
      'Use --role to choose the role whose resources change.',
    )
  return { ...changed, roles: { ...changed.roles, [name]: withResources(role, resources) } }
}

/** The note that lists the options from a job script would no longer be true. */
function withoutScriptOptions(spec: WorkloadSpec): WorkloadSpec['roles'] {
  const roles = { ...spec.roles }
  for (const [name, { job_script: script, ...role }] of Object.entries(roles))
    if (script)
      roles[name] = {
        ...role,
        job_script: { ...script, notes: script.notes.filter(({ key }) => key !== 'script.taken') },
      }
  return roles
}

function withResources(before: RoleSpec, changes: ResourceChanges): RoleSpec {
  const { gpu = {}, defaulted = [], ...role } = before
  const needs = Object.entries(changes.gpu === 0 ? {} : gpu).map(
    ([key, need]) => [`gpu.${key}`, need] as const,
  )
  // Without a count, a GPU requirement implies one GPU.
  const count = role.resources.gpu || undefined
  const merged = { ...role.resources, gpu: count, ...Object.fromEntries(needs), ...changes }
  const given = Object.entries(merged).filter(([, value]) => value !== undefined && value !== '')
  const parsed = parseResourceRequest(Object.fromEntries(given) as Record<string, string | number>)
  if ('errors' in parsed) {
    const { path = [], message = '' } = parsed.errors[0] ?? {}
    throw invalidSpecField(['/resources', ...path].join('/'), message)
  }
  const open = defaulted.filter((kind) => kind === 'image' || changes[kind] === undefined)
  return { ...role, ...parsed, ...(open.length > 0 && { defaulted: open }) }
}
