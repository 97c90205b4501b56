// Reads the options that a user or an admin has given to a model server.
import type { RoleSpec } from '../../../../contract/index.ts'

/** Returns the value after each use of an option. `names` has its spellings, separated by spaces. */
export function valuesIn({ command }: RoleSpec, names: string): string[] {
  const spellings = names.split(' ')
  return command.flatMap((word, at) => {
    const [name = ''] = word.split('=', 1)
    if (!spellings.includes(name.replaceAll('_', '-'))) return []
    return name === word ? (command[at + 1] ?? '') : word.slice(name.length + 1)
  })
}

/** Returns the last value of an option, or else that of a variable. */
export const optionIn = (role: RoleSpec, names: string, variable = ''): string | undefined =>
  valuesIn(role, names).at(-1) ?? role.env[variable]

/** Parses a number that is not negative, to nine decimal places. As in vLLM, `k` is 1,000 and `K` is 1,024. */
export function decimalIn(text = ''): number | undefined {
  const [, digits, unit] = /^(\d{1,9}|\d{0,9}\.\d+)([kK]?)$/.exec(text) ?? []
  if (digits === undefined) return undefined
  return Number((Number(digits) * (unit === 'k' ? 1000 : unit ? 1024 : 1)).toFixed(9))
}

/** Like `decimalIn`, for a count. Counts are divisors and bound loops, so a fraction is ignored. */
export function numberIn(text = ''): number | undefined {
  const number = decimalIn(text)
  return Number.isInteger(number) ? number : undefined
}
