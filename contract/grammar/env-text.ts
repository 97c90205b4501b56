/** The part of the YAML document API that is used here. `getIn` returns nodes, not their values. */
interface Parsed {
  getIn(path: readonly unknown[], keepScalar: true): unknown
}
interface Pairs {
  readonly items: readonly { readonly key: unknown; readonly value: unknown }[]
}
interface Scalar {
  value: unknown
  /** The original text of the value. */
  readonly source?: string
}

/** Preserves environment values as written. YAML would otherwise turn 3.10 into 3.1, and 0012 into 12. */
export function keepEnvText(document: Parsed, path: readonly unknown[] = []): void {
  const at = (...keys: unknown[]) => document.getIn([...path, ...keys], true)
  keepTexts(at('env'))
  for (const { key } of pairsOf(at('roles'))) keepTexts(at('roles', key, 'env'))
  if (at('experiment')) keepEnvText(document, [...path, 'experiment'])
  for (let step = 0; at('steps', step); step++) keepEnvText(document, [...path, 'steps', step])
}

function keepTexts(env: unknown): void {
  for (const { value } of pairsOf(env)) {
    const scalar = value as Scalar | null
    if (['number', 'bigint', 'boolean'].includes(typeof scalar?.value) && scalar?.source !== undefined)
      scalar.value = scalar.source
  }
}

const pairsOf = (node: unknown): Pairs['items'] =>
  Array.isArray((node as Partial<Pairs> | null)?.items) ? (node as Pairs).items.filter(isPair) : []

const isPair = (item: unknown): item is Pairs['items'][number] =>
  typeof item === 'object' && item !== null && 'key' in item && 'value' in item
