import type { Experiment } from '../../../contract/api/objects.ts'
import type { JobChangesInput } from '../../../contract/workload/changes.ts'
import { bytesText, secondsText } from '../../../contract/workload/spec-to-input.ts'

type Job = Pick<Experiment, 'spec' | 'limit_seconds'>
export type JobForm = ReturnType<typeof jobFormOf>

/** Returns the current values of a job, for `JobChangesFields`. */
export function jobFormOf({ spec, limit_seconds }: Job, role = Object.keys(spec.roles)[0] ?? '') {
  const { resources, gpu } = spec.roles[role] ?? {}
  const size = (bytes = 0) => (bytes ? bytesText(bytes) : '')
  const hours = (limit_seconds ?? 0) / 3600
  return {
    role,
    scheduling: {
      timeout: !limit_seconds ? '' : Number.isInteger(hours) ? `${hours}h` : secondsText(limit_seconds),
      priority: spec.priority ?? '',
      queue: spec.queue ?? 'default',
    },
    resources: {
      cpu: String(resources?.cpu),
      memory: size(resources?.memory),
      disk: size(resources?.disk) || '0',
      gpu: String(resources?.gpu),
      'gpu.model': gpu?.model ?? '',
      'gpu.memory': size(gpu?.memory),
    },
  }
}

/** Returns only the edited fields, so that the cluster's defaults can follow a change of GPUs or queue. */
export function jobChangesOf(job: Job, form: JobForm): JobChangesInput {
  const before = jobFormOf(job, form.role)
  const resources = edited(before.resources, form.resources)
  return {
    ...edited(before.scheduling, form.scheduling),
    ...(Object.keys(resources).length > 0 && { resources, role: form.role }),
  }
}

const edited = (before: Record<string, string>, after: Record<string, string>) =>
  Object.fromEntries(Object.entries(after).filter(([key, value]) => value.trim() !== before[key]))
