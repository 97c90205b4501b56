/** A likely mistake in a YAML document. `offset` is its position in the text. */
export interface YamlFix {
  readonly offset: number
  readonly kind: 'comma' | 'equals' | 'block' | 'indent' | 'tab'
  /** The mistake and its fix, in English. */
  readonly message: string
}

/**
 * Explains the mistakes that hand-written specs often have, for a document that the parser has refused. `offsets` are
 * the positions of the parser's errors. An error without a fix on its line keeps the parser's own message.
 */
export function yamlFixes(text: string, offsets: readonly number[]): YamlFix[] {
  const fixes: YamlFix[] = []
  let start = 0
  let previous = ''
  for (const line of text.split('\n')) {
    const hasError = offsets.some((offset) => offset >= start && offset <= start + line.length)
    const fix = line.length < 500 && fixOf(line, previous, hasError)
    if (fix) fixes.push({ ...fix, offset: start + fix.offset })
    start += line.length + 1
    if (line.trim()) previous = line
  }
  return fixes
}

function fixOf(line: string, previous: string, hasError: boolean): YamlFix | undefined {
  const indent = line.search(/\S/)
  const content = line.trim()
  // The parser reads such a line as text, and so reports nothing or a later line.
  if (/^[\w-]+=/.test(content) && previous.trimEnd().endsWith(':'))
    return {
      offset: line.indexOf('='),
      kind: 'equals',
      message: `use a colon instead of "=": ${content.replace('=', ': ')}`,
    }
  if (!hasError) return undefined
  if (/^ *\t/.test(line))
    return { offset: line.indexOf('\t'), kind: 'tab', message: 'indent with spaces instead of tabs' }
  if (/^[\w-]+: *(["']).*\1[,;]$/.test(content))
    return {
      offset: line.trimEnd().length - 1,
      kind: 'comma',
      message: `remove the final "${content.at(-1)}": ${content.slice(0, -1)}`,
    }
  const [, key, sign] = /^([\w-]+): *([>|]) +[^#]/.exec(content) ?? []
  if (key && sign)
    return {
      offset: line.indexOf(sign),
      kind: 'block',
      message: `end the line after "${key}: ${sign}", and indent the text on the next lines`,
    }
  const above = previous.search(/\S/)
  if (indent < above && /^[\w-]+:/.test(content) && /^[\w-]+: +\S/.test(previous.trim()))
    return {
      offset: indent,
      kind: 'indent',
      message: `the indentation matches no earlier key; to align it with the line above, use ${above} spaces`,
    }
  return undefined
}
