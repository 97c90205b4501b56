/** The subset of JSON Schema that editor completion needs. */
export interface Schema {
  readonly $ref?: string
  readonly description?: string
  readonly type?: string | readonly string[]
  readonly enum?: readonly unknown[]
  readonly const?: unknown
  readonly properties?: Readonly<Record<string, Schema>>
  readonly additionalProperties?: Schema | boolean
  readonly items?: Schema
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
}

export interface Help {
  readonly root: Schema
  /** The targets of `$ref`, by the last segment of the reference. */
  readonly named: Readonly<Record<string, Schema>>
}

/**
 * Returns the keys that enclose line `at`, outermost first. It uses only indentation, because the YAML may be
 * incomplete.
 */
export function pathAt(lines: readonly string[], at: number): string[] {
  const path: string[] = []
  let indent = indentOf(lines[at] ?? '')
  for (let line = at - 1; line >= 0 && indent > 0; line--) {
    const text = lines[line] ?? ''
    const key = /^\s*(?:- )?([^\s:#][^:]*):/.exec(text)?.[1]
    if (key === undefined || indentOf(text) >= indent) continue
    indent = indentOf(text)
    path.unshift(key)
  }
  return path
}

const indentOf = (text: string) => text.length - text.trimStart().length

/** Returns all schemas that apply at a path, including the alternatives of unions. */
export function schemasAt({ root, named }: Help, path: readonly string[]): Schema[] {
  const open = (schema: Schema | boolean | undefined): Schema[] => {
    if (typeof schema !== 'object') return []
    const target = schema.$ref && named[schema.$ref.split('/').at(-1) ?? '']
    const kinds = [...(schema.anyOf ?? []), ...(schema.oneOf ?? [])]
    return [schema, ...(target ? open(target) : []), ...kinds.flatMap(open)]
  }
  return path.reduce<Schema[]>(
    (all, key) =>
      all.flatMap((one) => [
        ...open(one.properties?.[key] ?? one.additionalProperties),
        ...open(one.items).flatMap((item) => open(item.properties?.[key])),
      ]),
    open(root),
  )
}

/** The fields that may be written at a path. */
export function fieldsAt(help: Help, path: readonly string[]): [name: string, field: Schema][] {
  const all = schemasAt(help, path).flatMap((one) => Object.entries(one.properties ?? {}))
  return [...new Map(all)]
}

export function valuesAt(help: Help, path: readonly string[]): string[] {
  const all = schemasAt(help, path).flatMap((one) =>
    one.type === 'boolean' ? [true, false] : [...(one.enum ?? []), ...('const' in one ? [one.const] : [])],
  )
  return [...new Set(all.map(String))]
}

export const describe = (help: Help, path: readonly string[]): string | undefined =>
  schemasAt(help, path).find(({ description }) => description)?.description
