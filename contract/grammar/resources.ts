import { z } from 'zod'
import { parseBytes, parseSize, quote } from './bytes.ts'
import { type Invalid, invalid } from '../messages/validation.ts'

/** The resources of one task: `cpu` in CPUs (to 0.001), `memory` and `disk` in bytes, and `gpu` in whole devices. */
export const Resources = z
  .strictObject({
    cpu: z.number().positive().max(4096),
    memory: z.int().positive(),
    gpu: z.int().min(0).max(64),
    disk: z.int().min(0),
  })
  .meta({ id: 'Resources' })
export type Resources = z.infer<typeof Resources>

export const Defaulted = z
  .array(z.enum(['cpu', 'memory', 'image']))
  .describe('The values that the cluster chose because the request left them out.')

export const defaultResources: Resources = { cpu: 1, memory: 1024 ** 3, gpu: 0, disk: 0 }

/** Parses a number of CPUs such as `4`, `0.5` or `500m` (thousandths). */
export function parseCpu(input: string | number): number | Invalid {
  const match = /^(\d+(?:\.\d+)?)(m?)$/.exec(String(input).trim())
  const cores = match ? Number(match[1]) / (match[2] ? 1000 : 1) : NaN
  if (!(cores >= 0.001 && cores <= 4096)) return invalid('cpus', { input: quote(input) })
  return Math.round(cores * 1000) / 1000
}

export function parseGpu(input: string | number): number | Invalid {
  const text = String(input).trim()
  if (!/^\d{1,2}$/.test(text) || Number(text) > 64) return invalid('gpus', { input: quote(input) })
  return Number(text)
}

const known = 'cpu, memory, gpu, disk, gpu.model, gpu.memory, gpu.mig, gpu.share'

type Kind = keyof Resources
const spellings: Record<string, Kind> = {
  cpu: 'cpu',
  vcore: 'cpu',
  vcores: 'cpu',
  mem: 'memory',
  memory: 'memory',
  gpu: 'gpu',
  'nvidia.com/gpu': 'gpu',
  disk: 'disk',
}
/** Returns the resource that a key refers to: cpu for `vcore`, gpu for `gpu.model`. */
export const resourceOf = (key: string): string | undefined =>
  key.toLowerCase().startsWith('gpu.') ? 'gpu' : spellings[key.toLowerCase()]
const parsers: Record<Kind, (value: string | number) => number | Invalid> = {
  cpu: parseCpu,
  memory: parseSize,
  gpu: parseGpu,
  disk: parseBytes,
}

export type ResourceErrors = {
  readonly path: readonly string[]
  readonly message: string
  readonly params?: Invalid['params']
}[]

/** Splits a resource string into its `KEY=VALUE` pairs. */
export function resourceParts(input: string): { parts: [string, string][] } | { errors: ResourceErrors } {
  const parts: [string, string][] = []
  for (const part of input.split(',').map((each) => each.trim())) {
    const at = part.indexOf('=')
    const message = `expected KEY=VALUE pairs such as mem=20gb, vcore=3, gpu=2, not ${quote(part)}`
    if (at < 1) return { errors: [{ path: [], message }] }
    parts.push([part.slice(0, at).trim(), part.slice(at + 1).trim()])
  }
  return { parts }
}

/** Parses key-value pairs into resources, and accepts aliases such as `mem` and `vcore`. */
export function collectResources(
  given: [string, string | number][],
  pathOf: (key: string) => readonly string[],
): Resources | ResourceErrors {
  const result: Resources = { ...defaultResources }
  const seen = new Set<Kind>()
  const errors: ResourceErrors = []
  for (const [key, value] of given) {
    const kind = Object.hasOwn(spellings, key.toLowerCase()) ? spellings[key.toLowerCase()] : undefined
    const fail = ({ error, params }: Invalid) => errors.push({ path: pathOf(key), message: error, params })
    if (!kind) fail(invalid('unknownResource', { input: quote(key), known }))
    else if (seen.has(kind)) fail(invalid('duplicate', { name: kind }))
    else {
      seen.add(kind)
      const parsed = parsers[kind](value)
      if (typeof parsed === 'number') result[kind] = parsed
      else fail(parsed)
    }
  }
  return errors.length ? errors : result
}
