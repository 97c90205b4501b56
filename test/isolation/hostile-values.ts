// Derives hostile requests from a route's JSON Schema and from a valid request.
import type { z } from 'zod'
import { isDocument } from '../../contract/flows/document.ts'

export type Schema = z.core.JSONSchema.BaseSchema

/** One string, list or map of a request. */
export interface Field {
  readonly path: string
  readonly type: 'string' | 'array' | 'object'
  /** The maximum number of characters or items, if the schema has one. */
  readonly most?: number | undefined
  /** A valid string, or a valid item of a collection. */
  readonly sample: unknown
  /** Returns the whole request with this field replaced. */
  readonly put: (value: unknown) => unknown
}

const asSchema = (value: unknown): Schema => (isDocument(value) ? value : {})

function alternatives(schema: Schema, root: Schema): Schema[] {
  const { $ref, anyOf, oneOf, allOf, type } = schema
  if ($ref) return alternatives(asSchema(root.$defs?.[$ref.replace('#/$defs/', '')]), root)
  if (Array.isArray(type)) return type.map((one) => ({ ...schema, type: one }))
  return (anyOf ?? oneOf ?? allOf)?.flatMap((one) => alternatives(one, root)) ?? [schema]
}

/** Returns a small value that the schema probably accepts. */
function sampleOf(schema: Schema, root: Schema): unknown {
  const [{ type, required = [], properties = {}, ...rest } = {}] = alternatives(schema, root)
  if (type === 'object')
    return Object.fromEntries(required.map((key) => [key, sampleOf(asSchema(properties[key]), root)]))
  if (type === 'array') return [sampleOf(asSchema(rest.items), root)]
  return (
    rest.const ?? rest.enum?.[0] ?? (type === 'integer' || type === 'number' ? 1 : type === 'boolean' || 'a')
  )
}

const typeOf = (value: unknown) => (Array.isArray(value) ? 'array' : typeof value)

/** Yields every field that the schema declares or the valid request has, including the keys of maps. */
export function* fieldsOf(root: Schema, request: unknown): Generator<Field> {
  function* visit(declared: Schema, given: unknown, path: string, put: Field['put']): Generator<Field> {
    for (const schema of alternatives(declared, root)) {
      const type = schema.type ?? typeOf(given ?? '')
      const value = typeOf(given) === type ? given : sampleOf(schema, root)
      if (type === 'string') {
        const isShort =
          schema.enum ?? schema.const ?? (schema.pattern && !/[^\\][*+](?![^[]*\])/.test(schema.pattern))
        yield { path, type, put, sample: value, most: schema.maxLength ?? (isShort ? 60 : undefined) }
      } else if (Array.isArray(value)) {
        const items = asSchema(schema.items)
        yield { path, type: 'array', put, sample: value[0] ?? sampleOf(items, root), most: schema.maxItems }
        yield* visit(items, value[0], `${path}/0`, (item) => put([item]))
      } else if (isDocument(value)) {
        const { properties = {}, additionalProperties, propertyNames } = schema
        const others = asSchema(additionalProperties)
        const sample = sampleOf(others, root)
        yield {
          path,
          type: 'object',
          sample,
          put: (more) => put({ ...value, ...asSchema(more) }),
          most: additionalProperties ? undefined : 1,
        }
        const isFree = !schema.properties || additionalProperties
        const keys = Object.keys({ ...properties, ...(isFree && { a: 1, ...value }) })
        for (const key of keys)
          yield* visit(asSchema(properties[key] ?? others), value[key], `${path}/${key}`, (one) =>
            put({ ...value, [key]: one }),
          )
        if (isFree)
          yield* visit(asSchema(propertyNames), 'a', `${path}/KEY`, (key) =>
            put({ ...value, [String(key)]: sample }),
          )
      }
    }
  }
  yield* visit(root, request, '', (whole) => whole)
}

/** Repeated, these make patterns backtrack, and make parsers recurse or split. */
const units = [
  ' ',
  '\n',
  'a ',
  'trap ',
  ...'a 1 @ : / . - , = % [ ( " \\ a/ 1. a, a=1, {{a}} {{ $( é'.split(' '),
]
let turn = 0

/** Yields labelled values, both as large as the schema allows and as fits into `bytes`. Strings take `rounds` of the units in turn. */
export function* hostileValues(
  { type, most, sample }: Field,
  { bytes, values, rounds }: Record<'bytes' | 'values' | 'rounds', number>,
): Generator<[string, unknown]> {
  if (type === 'string') {
    const text = (length: number): [string, string] => {
      const unit = units[turn++ % units.length] ?? ''
      const start = turn % 3 ? '' : String(sample)
      const count = Math.max(
        0,
        Math.min(length - start.length - 2, bytes / Buffer.byteLength(JSON.stringify(unit).slice(1, -1))) /
          unit.length,
      )
      return [`${Math.floor(count)} × ${JSON.stringify(unit)}`, `${start}${unit.repeat(count)} !`]
    }
    yield text(bytes)
    const isShort = most !== undefined && most < 2000
    for (let round = 0; round < (isShort ? 1 : Math.min(rounds, units.length)); round++)
      yield text(most ?? (round % 2 ? bytes : 30_000))
    return
  }
  for (const [item, limit] of [
    [sample, most ?? 500],
    [sample, Infinity],
    [null, Infinity],
  ] as const) {
    const json = JSON.stringify(item)
    const length = Math.floor(
      Math.min(limit, (values - 200) / json.split(/[,[{]/).length, bytes / (json.length + 10)),
    )
    const entries = Array.from({ length }, (_, at) => [`k${at}`, item] as const)
    if (most !== 1 || item === null)
      yield [
        `${length} × ${json.slice(0, 40)}`,
        type === 'array' ? entries.map(() => item) : Object.fromEntries(entries),
      ]
  }
}
