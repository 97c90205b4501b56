import { Deployment, type Endpoint, type EndpointInput } from '../../../contract/kinds/endpoint.ts'
import { ModelTask } from '../../../contract/serving/tasks.ts'
import { t } from '../../messages/endpoints.ts'
import { commandText, splitWords } from '../../../contract/workload/command-text.ts'
import { secretLines, secretsFrom } from '../secret/uses.ts'

export const scaleFields = { min_replicas: { label: t.min, hint: t.minHint }, max_replicas: { label: t.max } }

/** Returns the values of the form, as text. */
export function formOf(endpoint: Partial<Endpoint>) {
  const { cluster = '', environment, command = '', resources = '' } = endpoint
  return {
    name: endpoint.id ?? '',
    model: endpoint.model ?? '',
    base_model: endpoint.base_model ?? '',
    task: endpoint.task ?? '',
    trust_remote_code: endpoint.trust_remote_code ? 'yes' : '',
    cluster,
    runtime: endpoint.runtime ?? '',
    environment: typeof environment === 'string' ? environment : '',
    image: typeof environment === 'object' ? environment.image : '',
    script: endpoint.script ?? '',
    command: typeof command === 'string' ? command : commandText(command),
    args: commandText(endpoint.args ?? []),
    ...resourceFields(resources),
    packages: (endpoint.kernel?.with ?? []).join('\n'),
    token: '',
    secrets: secretLines(endpoint.secrets),
    calls: endpoint.call_endpoints ? 'yes' : '',
    min_replicas: String(endpoint.min_replicas ?? 1),
    max_replicas: String(endpoint.max_replicas ?? 1),
    canary_percent: String(endpoint.canary_percent ?? 100),
  }
}
export type Form = ReturnType<typeof formOf>

/** Flattens `{gpu: {count: 1, model: 'A100'}}` to `gpu=1` and `gpu.model=A100`. */
const pairs = (values: object, prefix = ''): string[] =>
  Object.entries(values).flatMap(([key, value]: [string, object | string | number]) =>
    typeof value === 'object'
      ? pairs(value, `${key}.`)
      : `${`${prefix}${key}`.replace('.count', '')}=${value}`,
  )

/** Splits the resources into those with a field of their own, and the others as `KEY=VALUE`. */
function resourceFields(resources: NonNullable<Deployment['resources']>) {
  const all = typeof resources === 'string' ? (resources.match(/[^\s,][^,]*/g) ?? []) : pairs(resources)
  const keyOf = (pair: string) => pair.split('=')[0]?.trim()
  const valueOf = (key: string) =>
    all
      .find((pair) => keyOf(pair) === key)
      ?.replace(/^.*?=/, '')
      .trim() ?? ''
  const entries = Object.entries(resourceKeys).map(([field, key]) => [field, valueOf(key)])
  const otherResources = all
    .filter((pair) => !Object.values<string | undefined>(resourceKeys).includes(keyOf(pair)))
    .join(', ')
  return { ...(Object.fromEntries(entries) as Record<keyof typeof resourceKeys, string>), otherResources }
}

const resourceKeys = { cpu: 'cpu', memory: 'memory', gpus: 'gpu', gpuModel: 'gpu.model' }

function resourcesText(form: Form): string {
  const own = Object.entries(resourceKeys).flatMap(([field, key]) => {
    const value = form[field as keyof typeof resourceKeys].trim()
    return value ? `${key}=${value}` : []
  })
  return [...own, form.otherResources.trim()].filter(Boolean).join(', ')
}

/** Converts text to a number. Empty and invalid text becomes NaN, which the API refuses. */
const numberOf = (text: string) => (text.trim() ? Number(text) : NaN)

export const scaleOf = (form: Form) => ({
  min_replicas: numberOf(form.min_replicas),
  max_replicas: numberOf(form.max_replicas),
})

/** Returns the body of a PUT. Fields that the form does not show, or that were not changed, keep their exact values. */
export function bodyOf(form: Form, before: Partial<Endpoint>): EndpointInput {
  const initial = formOf(before)
  const text = <K extends keyof Form & keyof Deployment>(key: K) =>
    form[key] === initial[key] ? before[key] : form[key].trim() || undefined
  const args = text('args')
  const image = form.image.trim()
  return {
    ...Deployment.parse(before),
    model: text('model'),
    base_model: text('base_model'),
    task: ModelTask.safeParse(form.task).data,
    trust_remote_code: form.trust_remote_code ? true : undefined,
    cluster: text('cluster'),
    runtime: text('runtime'),
    script: text('script'),
    command: text('command'),
    args: typeof args === 'string' ? splitWords(args) : args,
    resources:
      resourcesText(form) === resourcesText(initial) ? before.resources : resourcesText(form) || undefined,
    kernel:
      form.packages === initial.packages
        ? before.kernel
        : { ...before.kernel, with: form.packages.match(/\S(.*\S)?/g) ?? undefined },
    environment: form.environment || (image ? { image } : undefined),
    secrets: form.secrets === initial.secrets ? before.secrets : secretsFrom(form.secrets),
    call_endpoints: form.calls ? true : undefined,
    ...scaleOf(form),
    canary_percent: numberOf(form.canary_percent),
    stopped: before.stopped,
  }
}

/** Returns undefined if the text is not valid JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
