// User-visible text belongs in messages/, next to its translation.
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { parse } from 'svelte/compiler'
import { describe, expect, test } from 'vitest'

const renderer = path.join(import.meta.dirname, '..')

/** Names that need no translation. */
const names = /\b(Submarine|Raft|GPU|CPU|API|OpenAPI|CA|YAML|JSON|CSV|ID|SSH|UTC|stderr|stdout)\b/g

const files = globSync('**/*.{ts,svelte}', { cwd: renderer }).filter(
  (file) => !/\.test\.ts$|\.config\.ts$|^(testing|messages|dist)\/|^[^/]+$/.test(file),
)

describe('hard-coded text', () => {
  test.each(files)('finds no untranslated UI text in %s', (file) => {
    expect(untranslated(readFileSync(path.join(renderer, file), 'utf8'), file.endsWith('.svelte'))).toEqual(
      [],
    )
  })

  test('the translation check finds hard-coded UI text in markup, attributes, expressions and code', () => {
    expect(
      untranslated('<p class="a b">Stop it</p><Button label="Stop" />{on ? "yes" : "no"}', true),
    ).toEqual(['Stop it', 'Stop', 'yes', 'no'])
    expect(
      untranslated("const a = { key: 'stop', title: 'Stop' }; say(`${n} nodes are gone`)", false),
    ).toEqual(['Stop', 'nodes are gone'])
    expect(untranslated('<code>npm test</code><GPU>GPU 1</GPU>{word}{href("nodes")}', true)).toEqual([])
    expect(untranslated("throw new Error('never so'); import 'a b c'; go('/nodes')", false)).toEqual([])
  })
})

interface Node {
  readonly type: string
  readonly [key: string]: unknown
}

/** Returns the user-visible strings in a component or module. */
function untranslated(source: string, component: boolean): string[] {
  const root = parse(component ? source : `<script lang="ts">${source}</script>`, { modern: true })
  const found: string[] = []
  visit(root as unknown as Node, [], found)
  return found
}

/** Returns whether a syntax node contains only code, and no user-visible text. */
const isCode = (node: Node) =>
  ['StyleSheet', 'ImportDeclaration', 'ThrowStatement', 'Comment'].includes(node.type) ||
  (node.type.startsWith('TS') && !('expression' in node)) ||
  node.type === 'StyleDirective' ||
  (node.type === 'CallExpression' && takesNoVisibleText(node['callee'] as Node)) ||
  (node.type === 'RegularElement' && ['code', 'pre', 'kbd'].includes(String(node['name']))) ||
  (node.type === 'Component' && node['name'] === 'Command') ||
  (node.type === 'Attribute' && !visibleAttribute.test(String(node['name'])))

const takesNoVisibleText = ({ name, property }: Node) =>
  ['texts', 'matchMedia', 'includes', 'closest', 'querySelector', 'onUrlAction'].includes(
    String(name ?? (property as Node | undefined)?.['name']),
  )

const visibleAttribute =
  /^(label|title|placeholder|alt|verb|what|hint|word|text|note|does|empty|waiting|aria-(label|description|valuetext))$/

function visit(node: Node, above: readonly Node[], found: string[]): void {
  if (isCode(node)) return
  const text = textOf(node, above)
  if (text !== undefined && /\p{L}{2}/u.test(text.replaceAll(names, ''))) found.push(text.trim())
  const path = [node, ...above]
  for (const [key, value] of Object.entries(node)) {
    if (['loc', 'metadata', 'leadingComments', 'trailingComments'].includes(key)) continue
    for (const child of Array.isArray(value) ? value : [value])
      if (child !== null && typeof child === 'object' && 'type' in child) visit(child as Node, path, found)
  }
}

/** Returns a syntax node's user-visible text, or undefined for keys, URLs and class names. */
function textOf(node: Node, [parent, ...above]: readonly Node[]): string | undefined {
  if (node.type === 'Text') {
    const text = String(node['data'])
    // A placeholder is text if it starts with a capitalized word. Otherwise it is an example value.
    return parent?.['name'] === 'placeholder' && !/^\p{Lu}\p{Ll}/u.test(text) ? undefined : text
  }
  if (node.type === 'TemplateElement') {
    const text = (node['value'] as { raw: string }).raw
    return prose.test(text) && !/^(submarine |color-mix\()/.test(text) ? text : undefined
  }
  if (node.type !== 'Literal' || typeof node['value'] !== 'string') return undefined
  const text = node['value']
  const key = parent?.type === 'Property' ? String((parent['key'] as Node)['name']) : ''
  // Commands are not translated.
  if (text.startsWith('submarine ') || key === 'command') return undefined
  if (prose.test(text)) return text
  const shown =
    (parent?.type === 'ConditionalExpression' || parent?.type === 'LogicalExpression') &&
    parent['test'] !== node &&
    above[0]?.type === 'ExpressionTag'
  // A capitalized `name` is a label. File and field names are not.
  const named = visibleAttribute.test(key) || (key === 'name' && /^\p{Lu}\p{Ll}/u.test(text))
  return shown || named ? text : undefined
}

/** Matches two consecutive words. */
const prose = /\p{L}{2,}[,.:]? \p{L}{2,}/u
