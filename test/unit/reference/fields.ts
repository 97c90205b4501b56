// Reads the fields of a Zod schema, through its JSON Schema.
import { z } from 'zod'
import { code, escaped } from './markdown.ts'

type Schema = z.core.JSONSchema.JSONSchema

/** One field. The type, the default and the description are Markdown. */
export interface Field {
  /** The name, after `[].` in the items of a list and after `*.` in the values of a map. */
  readonly name: string
  readonly type: string
  readonly default: string
  readonly description: string
  readonly children: () => Field[]
}

export function fieldsOf(type: z.ZodType, io: 'input' | 'output' = 'input'): Field[] {
  const root = z.toJSONSchema(type, { io, unrepresentable: 'any' })

  function resolve(given: unknown): Schema {
    const { $ref, ...schema } = (given ?? {}) as Schema
    return $ref ? { ...resolve(root.$defs?.[$ref.replace('#/$defs/', '')]), ...schema } : schema
  }

  function variants(given: unknown): Schema[] {
    const schema = resolve(given)
    return (schema.anyOf ?? schema.oneOf)?.flatMap(variants) ?? [schema]
  }

  function typesOf(given: unknown, nested = false): string[] {
    const types = variants(given).flatMap((schema) => {
      const values = schema.enum ?? (schema.const === undefined ? undefined : [schema.const])
      if (values) return values.length > 20 ? 'string' : values.map((value) => code(String(value)))
      if (schema.type === 'object') return schema.properties ? 'object' : 'map'
      if (schema.type === 'array')
        return nested ? 'list' : `list of ${typesOf(schema.items, true).join(' / ')}`
      const { type = 'any', minimum, maximum = Infinity } = schema
      return minimum !== undefined && maximum < 1e9 ? `${String(type)} (${minimum} to ${maximum})` : type
    })
    return [...new Set(types)]
  }

  function below(given: unknown, prefix = ''): Field[] {
    return variants(given).flatMap(({ items, properties, additionalProperties, required }) => {
      if (items) return below(items, `${prefix}[].`)
      if (!properties) return additionalProperties ? below(additionalProperties, `${prefix}*.`) : []
      return Object.entries(properties).map(([name, property]) => {
        const { default: value, description = '' } = resolve(property)
        const shown = value === undefined ? '' : code(JSON.stringify(value).replace(/^"(.+)"$/, '$1'))
        return {
          name: prefix + name,
          type: typesOf(property).join(', '),
          default: required?.includes(name) ? 'required' : shown,
          description: escaped(description),
          children: () => below(property),
        }
      })
    })
  }

  return below(root)
}
