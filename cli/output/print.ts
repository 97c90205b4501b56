import type { Terminal } from '../terminal.ts'
import { formatYaml } from '../../contract/grammar/yaml-spelling.ts'

export const formats = ['table', 'json', 'yaml'] as const
export type Format = (typeof formats)[number]

/** Prints a value in the requested format. JSON and YAML show it unchanged. Without `asTable`, the default is YAML. */
export function print(terminal: Terminal, format: Format, value: unknown, asTable?: () => string): void {
  if (format === 'json') terminal.out(JSON.stringify(value, null, 2) + '\n')
  else if (format === 'yaml' || !asTable) terminal.out(formatYaml(value))
  else terminal.out(asTable())
}

/** Prints one item of a stream as a JSON line, a YAML document or a line of text. */
export function printItem(terminal: Terminal, format: Format, value: unknown, asLine: () => string): void {
  if (format === 'json') terminal.out(JSON.stringify(value) + '\n')
  else if (format === 'yaml') terminal.out(`---\n${formatYaml(value)}`)
  else terminal.out(asLine())
}
