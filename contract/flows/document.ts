// A document is what users submit: a spec, a pipeline, a sweep or a call of a template.
import { z } from 'zod'
import { resourceOf, resourceParts } from '../grammar/resources.ts'

export type Document = Record<string, unknown>

export const isDocument = (value: unknown): value is Document =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const isShallow = (value: unknown, levels: number): boolean =>
  typeof value !== 'object' ||
  value === null ||
  (levels > 0 && Object.values(value).every((inner) => isShallow(inner, levels - 1)))

/** A document whose fields are checked later. Its depth is bounded, so it is safe to walk recursively. */
export const Document = z
  .record(z.string(), z.unknown(), { error: 'expected the fields of an experiment spec' })
  .refine((document) => isShallow(document, 24), 'expected at most 24 levels of nesting')

/** Removes the `experiment:` wrapper of the design's documents. `prefix` is the JSON pointer of the content. */
export function unwrap(input: Document): { document: Document; prefix: string } {
  const { experiment, ...others } = input
  return isDocument(experiment) && !Object.keys(others).length
    ? { document: experiment, prefix: '/experiment' }
    : { document: input, prefix: '' }
}

/** Returns what a document describes. `spec` is an experiment with tasks of its own, which `parseSpec` reads. */
export function formOf(input: unknown): 'sweep' | 'template' | 'pipeline' | 'spec' {
  const { type, sweep, template, steps } = isDocument(input) ? unwrap(input).document : ({} as Document)
  if (sweep !== undefined || type === 'sweep') return 'sweep'
  if (template !== undefined || type === 'template') return 'template'
  return steps !== undefined || type === 'pipeline' ? 'pipeline' : 'spec'
}

/** Returns the digests of the uploads that a document names at any depth, without duplicates. */
export function uploadsIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return []
  const found = Object.entries(value as Document).flatMap(([key, inner]) =>
    key === 'upload' && typeof inner === 'string' && /^[0-9a-f]{64}$/.test(inner) ? inner : uploadsIn(inner),
  )
  return [...new Set(found)]
}

/** Returns the names of the secrets that a document uses at any depth. */
export function secretsIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value as Document).flatMap(([key, inner]) => {
    if (key !== 'secret' && key !== 'secrets') return key === 'env' ? [] : secretsIn(inner)
    return [inner]
      .flat()
      .map((use) => (isDocument(use) ? use.name : use))
      .filter((name) => typeof name === 'string')
  })
}

/** Whether a document sets `call_endpoints` at any depth. */
export const callsEndpoints = (value: unknown): boolean =>
  typeof value === 'object' &&
  value !== null &&
  Object.entries(value as Document).some(([key, inner]) =>
    key === 'call_endpoints' ? !!inner : callsEndpoints(inner),
  )

export const pickFields = (document: Document, fields: readonly string[]): Document =>
  Object.fromEntries(Object.entries(document).filter(([field]) => fields.includes(field)))

export const omitFields = (document: Document, fields: readonly string[]): Document =>
  Object.fromEntries(Object.entries(document).filter(([field]) => !fields.includes(field)))

const lists =
  'tags after inputs datasets models mounts volumes secrets storages localize_artifacts constraints'
/** Setting a field removes its alias from the base. */
const replaced = new Map([
  ['command', 'parameter'],
  ['parameter', 'command'],
  ['resources', 'resource_constraint'],
  ['resource_constraint', 'resources'],
  ['environment', 'image'],
  ['image', 'environment'],
])

/** The list items `NAME` and `{name: NAME}` mean the same. */
const keyOf = (item: unknown): string => JSON.stringify(typeof item === 'string' ? { name: item } : item)

/** Applies overrides to a document. Variables and resources are merged by key, and lists such as `mounts` are joined. */
export function merge(base: Document, overrides: Document): Document {
  const dropped = Object.keys(overrides).flatMap((field) => replaced.get(field) ?? [])
  const merged = { ...omitFields(base, [...dropped, 'kernel']), ...overrides }
  const kernel = mergedKernel(base, overrides)
  if (kernel !== undefined) merged.kernel = kernel
  for (const field of lists.split(' ')) {
    const both: unknown[] = [overrides[field], base[field]]
    // The overrides come first, so that an error has the index that the user sees.
    if (both.every((one) => Array.isArray(one)))
      merged[field] = [...new Map(both.flat().map((item: unknown) => [keyOf(item), item])).values()]
  }
  if (isDocument(base.env) && isDocument(overrides.env)) merged.env = { ...base.env, ...overrides.env }
  const before = resourceEntries(base.resources)
  const after = resourceEntries(overrides.resources)
  if (before && after) {
    const changed = new Set(after.map(([key]) => resourceOf(key)))
    const unchanged = before.filter(([key]) => !changed.has(resourceOf(key)))
    merged.resources = Object.fromEntries([...unchanged, ...after])
  }
  return merged
}

/** These fields of a kernel add to its definition. */
const kernelAdditions = ['extras', 'groups', 'with', 'apt', 'python', 'asOf']

/** A kernel that has only additions extends the one of the base. Other packages keep only its Python version and date. */
function mergedKernel(base: Document, { kernel, image, environment = image }: Document): unknown {
  if (!isDocument(base.kernel)) return kernel ?? base.kernel
  // A list of packages was meant for the base's image, but the choices for the code still apply.
  const inherited = environment ? pickFields(base.kernel, ['file', ...kernelAdditions]) : base.kernel
  if (kernel === undefined) return Object.keys(inherited).length ? inherited : undefined
  const added = isDocument(kernel) ? Object.entries(kernel) : []
  if (!added.length || added.some(([field]) => !kernelAdditions.includes(field))) {
    const installs = added.some(
      ([field, value]) => value && ['file', 'pip', 'dependencies', 'with'].includes(field),
    )
    return installs ? { ...pickFields(inherited, ['python', 'asOf']), ...Object.fromEntries(added) } : kernel
  }
  const joined = added.map(([field, items]): [string, unknown] => [
    field,
    Array.isArray(items) ? [...new Set([items, inherited[field] ?? []].flat())] : items,
  ])
  return { ...inherited, ...Object.fromEntries(joined) }
}

/** Returns the keys and values of a `resources` field, which is an object or text. */
export function resourceEntries(resources: unknown): [string, unknown][] | undefined {
  if (isDocument(resources)) return Object.entries(resources)
  const read = typeof resources === 'string' ? resourceParts(resources) : undefined
  return read && 'parts' in read ? read.parts : undefined
}
