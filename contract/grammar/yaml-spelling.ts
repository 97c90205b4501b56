// Reads and writes YAML without changing the spelling of values.
import { type Document, isScalar, type ScalarTag, stringify, type ToStringOptions, visit } from 'yaml'
import { isLiteral, type Part, spellingOf, withSpelling } from './spelling.ts'

/**
 * Returns the content of a YAML document, as `withSpelling` describes it. Throws an Error for invalid syntax, an unknown
 * tag, and an alias that is unknown, circular or used too often.
 */
export function yamlContent(document: Document, part: Part = 'fields', maxAliasCount = 100): unknown {
  if (document.errors[0]) throw document.errors[0]
  const copy = document.clone()
  visit(copy, {
    Node(key, node) {
      // YAML would drop the tag, and so turn the command `! grep NaN log` into its opposite.
      if (node.tag?.startsWith('!'))
        throw new Error(`the tag "${node.tag.slice(0, 40)}" is not supported; put the value in quotes`)
      if (key === 'key' && isScalar(node) && typeof node.value !== 'symbol') node.value = node.source
    },
  })
  const value: unknown = copy.toJS({ maxAliasCount })
  visit(copy, {
    Scalar(key, node) {
      if (key !== 'key') node.value = node.source
    },
  })
  return withSpelling(value, copy.toJS({ maxAliasCount }), part)
}

const literalTag: ScalarTag = {
  tag: '!literal',
  default: true,
  identify: isLiteral,
  resolve: (text) => text,
  stringify: ({ value }) => spellingOf(value),
}

/** Formats data as YAML, with each Literal as it was written. Text that PyYAML would read as another type is quoted. */
export const formatYaml = (value: unknown, options: ToStringOptions = {}): string =>
  stringify(value, { ...options, compat: 'yaml-1.1', customTags: (tags) => [literalTag, ...tags] })

/** Formats a document after an edit. Its own `toString` would write 007 as 7, and round long integers. */
export function formatEdited(document: Document): string {
  const copy = document.clone()
  copy.schema.tags.unshift(literalTag)
  visit(copy, {
    Scalar(_, node) {
      const literal = { $literal: node.source }
      // An edited scalar still has its old source.
      if (!node.tag && isLiteral(literal) && Number(node.source) === node.value) node.value = literal
    },
  })
  return copy.toString({ lineWidth: 0 })
}
