import { formatConstraint, parseConstraint } from '../grammar/constraint.ts'
import { scriptOf } from './command-text.ts'
import { hasPeers } from './distributed.ts'
import { parseArray } from './scheduling-input.ts'
import type { Constraint, TaskArray } from './scheduling.ts'
import type { ExperimentInput, ExperimentSpec } from './spec.ts'
import { dataToInput } from '../data/spec-fields.ts'

type RoleSpec = ExperimentSpec['roles'][string]

/**
 * Converts a stored spec with roles back to input, for editing or resubmitting. `parseSpec` returns the same spec, except that
 * image names and default resources are resolved again.
 */
export function specToInput(spec: ExperimentSpec): ExperimentInput {
  const {
    name,
    type,
    notebook_content: _,
    rerun: __,
    tags,
    timeout_seconds,
    grace_seconds,
    idle_stop_seconds,
    sync_interval_seconds,
    constraints,
    array,
    network,
    roles,
    ...rest
  } = spec
  const { worker, ...others } = roles
  const alone = worker && !Object.keys(others).length
  const whole = Object.entries(roles).map(
    ([role, of]) => [role, { ...countOf(of), ...roleText(of) }] as const,
  )
  return {
    name,
    ...(alone
      ? roleText(
          spec.notebook ? { ...worker, command: [] } : spec.query ? { ...worker, image: undefined } : worker,
        )
      : {}),
    ...(type === 'script' ? {} : { type: type as ExperimentInput['type'] }),
    ...(tags.length ? { tags } : {}),
    ...(timeout_seconds === undefined ? {} : { timeout: secondsText(timeout_seconds) }),
    ...(grace_seconds === undefined ? {} : { grace: secondsText(grace_seconds) }),
    ...(idle_stop_seconds === undefined ? {} : { idle_stop: secondsText(idle_stop_seconds) }),
    ...(sync_interval_seconds === undefined ? {} : { sync_interval: secondsText(sync_interval_seconds) }),
    ...(constraints ? { constraints: constraints.map(constraintText) } : {}),
    ...(array ? { array: arrayText(array) } : {}),
    ...(network && !hasPeers(spec) ? { network } : {}),
    ...dataToInput(rest),
    ...(spec.models && { models: spec.models.map(({ model, target }) => ({ model, target })) }),
    ...(spec.inputs && { inputs: spec.inputs.map(({ named: _name, digest: _digest, ...input }) => input) }),
    ...(alone
      ? worker.replicas === 1
        ? {}
        : { roles: { worker: countOf(worker) } }
      : { roles: Object.fromEntries(whole) }),
  }
}

/** Like `specToInput`, for a rerun. Once a job has been placed, its dependencies have succeeded, and may be deleted. */
export function rerunInput(job: {
  id: string
  spec: ExperimentSpec
  tasks: readonly { attempt: number }[]
}): ExperimentInput {
  const { after: _, ...rest } = job.spec
  return { ...specToInput(job.tasks.some(({ attempt }) => attempt > 0) ? rest : job.spec), rerun: job.id }
}

const countOf = ({ replicas }: RoleSpec) => (replicas === 1 ? {} : { replicas })

function roleText({
  environment,
  image,
  kernels,
  command,
  entrypoint,
  workdir,
  resources,
  gpu,
  env,
  defaulted = [],
}: RoleSpec) {
  const { cpu, memory, disk } = resources
  const { memory: each, share, ...of } = gpu ?? {}
  const gpus = {
    count: resources.gpu,
    ...of,
    ...(each ? { memory: bytesText(each) } : {}),
    ...(share ? { share: bytesText(share) } : {}),
  }
  return {
    ...(image && !(environment && kernels) ? { environment: { image } } : environment ? { environment } : {}),
    ...(command.length ? { command: scriptOf(command) ?? [...command] } : {}),
    ...(entrypoint ? { entrypoint } : {}),
    ...(workdir ? { workdir } : {}),
    resources: {
      ...(defaulted.includes('cpu') ? {} : { cpu }),
      ...(defaulted.includes('memory') ? {} : { memory: bytesText(memory) }),
      gpu: gpu ? gpus : resources.gpu,
      ...(disk ? { disk: bytesText(disk) } : {}),
    },
    ...(Object.keys(env).length ? { env } : {}),
  }
}

/** Formats a constraint as text. Returns the object if the text would not parse back, as with a comma in a value. */
function constraintText(constraint: Constraint): string | Constraint {
  const text = formatConstraint(constraint)
  return JSON.stringify(parseConstraint(text)) === JSON.stringify(constraint) ? text : constraint
}

/** Formats an array as text such as `1-100%4`. Returns the array itself if the text would be too long. */
export function arrayText(array: TaskArray): string | TaskArray {
  const { indices, limit } = array
  const parts: string[] = []
  for (let at = 0; at < indices.length;) {
    const from = indices[at]!
    const by = (indices[at + 1] ?? from) - from
    let end = at
    while (indices[end + 1] === indices[end]! + by) end++
    const isRow = end - at > 1
    parts.push(isRow ? `${from}-${indices[end]}${by === 1 ? '' : `:${by}`}` : String(from))
    at = isRow ? end + 1 : at + 1
  }
  const text = parts.join(',') + (limit === undefined ? '' : `%${limit}`)
  return text.length <= 4096 && JSON.stringify(parseArray(text)) === JSON.stringify(array) ? text : array
}

/** Formats bytes without rounding, such as `2Gi`, `512Mi` or `1000`. */
export function bytesText(bytes: number): string {
  for (const [unit, size] of [
    ['Gi', 1024 ** 3],
    ['Mi', 1024 ** 2],
    ['Ki', 1024],
  ] as const)
    if (bytes % size === 0) return `${bytes / size}${unit}`
  return String(bytes)
}

/** Formats seconds without rounding, such as `10 mins`, `1 min` or `90s`. */
export function secondsText(seconds: number): string {
  if (seconds === 0) return '0'
  if (seconds % 60) return `${seconds}s`
  return seconds === 60 ? '1 min' : `${seconds / 60} mins`
}
