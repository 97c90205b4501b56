import { parseBytes, quote } from './bytes.ts'
import type { Affinity, Constraint } from '../workload/scheduling.ts'
import { type Invalid, invalid } from '../messages/validation.ts'

/** The node attributes. Those with `order` are compared by size or version, and support operators such as `>=`. */
const attributes: Record<string, { readonly order?: 'bytes' | 'version' }> = {
  node: {},
  arch: {},
  kernel: { order: 'version' },
  kerberos: { order: 'version' },
  'gpu.model': {},
  'gpu.memory': { order: 'bytes' },
  'gpu.driver': { order: 'version' },
  'gpu.cuda': { order: 'version' },
}
const known = [...Object.keys(attributes), 'label.KEY'].join(', ')
const labelKey = /^label\.[A-Za-z0-9](?:[A-Za-z0-9._/-]{0,61}[A-Za-z0-9])?$/
const version = /^v?\d+([.+~-][A-Za-z0-9.+~-]*)?$/
const mostValues = 64

const expected = (input: string) => invalid('constraint', { input: quote(input) })

/** Parses a constraint such as `gpu.model = A100`, `label.zone not in (a, b)` or `label.ssd exists`. */
export function parseConstraint(input: string): Constraint | Invalid {
  const text = input.trim()
  const attribute = /^[A-Za-z][A-Za-z0-9._/-]*/.exec(text)?.[0]
  if (!attribute) return expected(input)
  const rest = text.slice(attribute.length).trim()
  const bare = /^(?:(not)\s+)?exists$/i.exec(rest)
  if (bare) return checkConstraint({ attribute, operator: bare[1] ? 'not exists' : 'exists', values: [] })
  const list = /^(?:(not)\s+)?in\s*\(([^()]*)\)$/i.exec(rest)
  if (list) {
    const values = (list[2] ?? '').split(',').map(unquote)
    return checkConstraint({ attribute, operator: list[1] ? 'not in' : 'in', values })
  }
  const compared = /^(==?|!=|>=|<=)\s*([^\s=<>!].*)$/.exec(rest)
  if (!compared) return expected(input)
  const operator = (compared[1] === '==' ? '=' : compared[1]) as Constraint['operator']
  return checkConstraint({ attribute, operator, values: [unquote(compared[2] ?? '')] })
}

/**
 * Parses a constraint with an optional weight from −100 to 100, such as `label.zone = a weight -20`. The default is 50.
 */
export function parseAffinity(input: string): Affinity | Invalid {
  const weighed = /^(.*\S)\s+weight\s+(\S+)$/is.exec(input.trim())
  const constraint = parseConstraint(weighed?.[1] ?? input)
  if ('error' in constraint) return constraint
  return checkAffinity({ ...constraint, weight: weighed ? Number(weighed[2]) : 50 })
}

export function checkAffinity(affinity: Affinity): Affinity | Invalid {
  const { weight } = affinity
  if (!Number.isInteger(weight) || Math.abs(weight) > 100 || weight === 0)
    return { error: 'expected a non-zero weight from -100 to 100' }
  const checked = checkConstraint(affinity)
  return 'error' in checked ? checked : affinity
}

/** Checks that the attribute exists, and that the operator and values suit it. */
export function checkConstraint(constraint: Constraint): Constraint | Invalid {
  const { attribute, operator, values } = constraint
  const about = labelKey.test(attribute)
    ? {}
    : Object.hasOwn(attributes, attribute)
      ? attributes[attribute]
      : undefined
  if (!about) return { error: `unknown node attribute ${quote(attribute)}; supported: ${known}` }
  const fault = faultOfCount(operator, values)
  if (fault) return { error: fault }
  const ordered = operator === '>=' || operator === '<='
  if (ordered && !about.order)
    return { error: `${attribute} cannot be compared with >= or <=; use =, !=, in or not in` }
  if (about.order === 'bytes')
    for (const value of values) {
      const bytes = parseBytes(value)
      if (typeof bytes === 'object') return bytes
    }
  const wrong = ordered && about.order === 'version' && values.find((value) => !version.test(value))
  if (wrong) return { error: `expected a version such as 535.104 after ${operator}, not ${quote(wrong)}` }
  return constraint
}

function faultOfCount(operator: Constraint['operator'], values: readonly string[]): string | undefined {
  const least = operator.endsWith('exists') ? 0 : 1
  const most = operator.endsWith('in') ? mostValues : least
  if (values.length < least || values.length > most)
    return least === most
      ? `"${operator}" takes ${most === 0 ? 'no value' : 'one value'}`
      : `"${operator}" takes 1 to ${mostValues} values`
  const bad = values.find(
    (value) => value === '' || value.length > 256 || /[\u0000-\u001f\u007f]/.test(value),
  )
  return bad === undefined ? undefined : 'expected values of 1 to 256 characters, without control characters'
}

/** Formats a constraint in the syntax that `parseConstraint` reads. */
export function formatConstraint({ attribute, operator, values }: Constraint): string {
  if (operator.endsWith('exists')) return `${attribute} ${operator}`
  if (operator.endsWith('in')) return `${attribute} ${operator} (${values.join(', ')})`
  return `${attribute} ${operator} ${values[0] ?? ''}`
}

const unquote = (text: string) => text.trim().replace(/^(["'])(.*)\1$/, '$2')
