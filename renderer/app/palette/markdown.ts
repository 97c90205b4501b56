const skipped = [
  'button',
  'input',
  'select',
  'textarea',
  'svg',
  'canvas',
  'dialog',
  '[role="tablist"]',
  '.visually-hidden',
].join()

/** Converts a page's headings, tables, lists and text to Markdown. Controls are omitted. */
export function markdownOf(page: Element): string {
  return `${blocksOf(page).join('\n\n')}\n`
}

function blocksOf(element: Element): string[] {
  if (element.matches(skipped)) return []
  const { tagName } = element
  if (/^H[1-6]$/.test(tagName)) return [`${'#'.repeat(Number(tagName[1]))} ${lineOf(element)}`]
  if (tagName === 'PRE') return [`\`\`\`\n${element.textContent.trimEnd()}\n\`\`\``]
  if (tagName === 'UL' || tagName === 'OL')
    return [[...element.children].map((item) => `- ${lineOf(item)}`).join('\n')]
  if (tagName === 'DL') {
    const terms = [...element.querySelectorAll('dt')]
    return [terms.map((term) => `- ${lineOf(term)}: ${valueOf(term)}`).join('\n')]
  }
  if (element instanceof HTMLTableElement) return [tableOf(element)]
  const inside = [...element.children]
  if (inside.some((child) => !getComputedStyle(child).display.startsWith('inline')))
    return inside.flatMap(blocksOf)
  const line = lineOf(element)
  return line ? [line] : []
}

const valueOf = ({ nextElementSibling: value }: Element) => (value ? lineOf(value) : '')

function tableOf(table: HTMLTableElement): string {
  const rows = [...table.rows].map((row) => [...row.cells].map((cell) => lineOf(cell).replaceAll('|', '\\|')))
  const [head = [], ...body] = rows
  return [head, head.map(() => '---'), ...body].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

/** Returns an element's text as one line. */
function lineOf(element: Element): string {
  if (element.matches(skipped)) return ''
  const parts = [...element.childNodes].map((node) =>
    node instanceof Element ? lineOf(node) : (node.textContent ?? ''),
  )
  return parts.join(' ').replaceAll(/\s+/g, ' ').trim()
}
