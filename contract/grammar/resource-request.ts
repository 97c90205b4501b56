import { parseSize } from './bytes.ts'
import {
  collectResources,
  type ResourceErrors,
  resourceOf,
  resourceParts,
  type Resources,
} from './resources.ts'
import type { GpuNeed } from '../workload/scheduling.ts'
import { type Invalid } from '../messages/validation.ts'

/** One task's resources and GPU requirements. */
export interface ResourceRequest {
  readonly resources: Resources
  readonly gpu?: GpuNeed
  /** The resources that the request leaves to the cluster. */
  readonly defaulted?: ('cpu' | 'memory')[]
}

type Value = string | number
type Given = readonly [key: string, value: Value, path: readonly string[]]

export const resourceRequestError =
  'expected resources such as "cpu=4, memory=8Gi, gpu=1, gpu.model=A100" or {cpu: 4, memory: 8Gi, gpu: 1}'

/**
 * Parses `cpu=4, mem=8Gi, gpu=2, gpu.model=A100`, or an object such as `{gpu: {count: 2, model: A100}}`. Each error has
 * the path of its key.
 */
export function parseResourceRequest(
  input: string | Readonly<Record<string, Value | Readonly<Record<string, Value>>>>,
): ResourceRequest | { errors: ResourceErrors } {
  const flat = typeof input === 'string' ? partsOf(input) : entriesOf(input)
  if ('errors' in flat) return flat
  const pathOf = new Map(flat.given.map(([key, , path]) => [key, path]))
  const isPlain = ([key]: Given) => !key.toLowerCase().startsWith('gpu.')
  const plain = flat.given.filter(isPlain).map(([key, value]): [string, Value] => [key, value])
  const resources = collectResources(plain, (key) => pathOf.get(key) ?? [])
  const { gpu, errors } = gpuOf(flat.given.filter((part) => !isPlain(part)))
  if (Array.isArray(resources)) return { errors: [...resources, ...errors] }
  const defaulted = (['cpu', 'memory'] as const).filter(
    (kind) => !plain.some(([key]) => resourceOf(key) === kind),
  )
  const open = defaulted.length ? { defaulted } : {}
  if (!gpu || errors.length) return errors.length ? { errors } : { resources, ...open }
  // A GPU requirement without a count implies one GPU.
  const isCounted = plain.some(([key]) => /^(nvidia\.com\/)?gpu$/i.test(key))
  if (isCounted && resources.gpu === 0)
    return {
      errors: [
        { path: pathOf.get('gpu') ?? [], message: 'expected at least 1 GPU when GPU requirements are set' },
      ],
    }
  return { resources: isCounted ? resources : { ...resources, gpu: 1 }, gpu, ...open }
}

type Flat = { given: Given[] } | { errors: ResourceErrors }

function partsOf(input: string): Flat {
  const read = resourceParts(input)
  return 'errors' in read ? read : { given: read.parts.map(([key, value]) => [key, value, []] as const) }
}

function entriesOf(input: Readonly<Record<string, Value | Readonly<Record<string, Value>>>>): Flat {
  const given: Given[] = []
  for (const [key, value] of Object.entries(input)) {
    if (typeof value !== 'object') given.push([key, value, [key]])
    else if (key === 'gpu')
      for (const [inner, of] of Object.entries(value))
        given.push([inner === 'count' ? 'gpu' : `gpu.${inner}`, of, [key, inner]])
    else return { errors: [{ path: [key], message: 'expected a string or a number' }] }
  }
  return { given }
}

const readers: { [K in keyof GpuNeed]-?: (value: string) => NonNullable<GpuNeed[K]> | Invalid } = {
  model: (text) =>
    /^[^\u0000-\u001f\u007f]{1,100}$/.test(text)
      ? text
      : { error: 'expected part of a GPU model name, such as A100' },
  memory: parseSize,
  mig: (text) =>
    /^\d{1,2}g\.\d{1,4}gb(\+[a-z0-9.]+)?$/i.test(text)
      ? text.toLowerCase()
      : { error: `expected a MIG profile such as 1g.10gb, not ${JSON.stringify(text.slice(0, 60))}` },
  share: parseSize,
}

function gpuOf(given: readonly Given[]): { gpu: GpuNeed | undefined; errors: ResourceErrors } {
  const gpu: Record<string, Value> = {}
  const errors: ResourceErrors = []
  for (const [key, value, path] of given) {
    const kind = key.slice('gpu.'.length).toLowerCase()
    const fault = (message: string) => errors.push({ path, message })
    if (!Object.hasOwn(readers, kind))
      fault(`unknown GPU option ${JSON.stringify(kind.slice(0, 60))}; supported: model, memory, mig, share`)
    else if (Object.hasOwn(gpu, kind)) fault(`gpu.${kind} is specified twice`)
    else {
      const read = readers[kind as keyof GpuNeed](String(value).trim())
      if (typeof read === 'object') errors.push({ path, message: read.error, params: read.params })
      else gpu[kind] = read
    }
  }
  const both = 'mig' in gpu && 'share' in gpu
  if (both)
    errors.push({
      path: given[0]?.[2].slice(0, 1) ?? [],
      message: 'gpu.mig and gpu.share cannot be used together',
    })
  return { gpu: given.length ? gpu : undefined, errors }
}
