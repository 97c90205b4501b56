// Texts that people read stand in messages/, where each has its translation beside it.
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { parse } from 'svelte/compiler'
import { describe, expect, test } from 'vitest'

const renderer = path.join(import.meta.dirname, '..')

/** The same in every language. */
const names = /\b(Submarine|Raft|GPU|CPU|API|OpenAPI|CA|YAML|JSON|CSV|ID|SSH|UTC|stderr|stdout)\b/g

const files = globSync('**/*.{ts,svelte}', { cwd: renderer }).filter(
  (file) => !/\.test\.ts$|\.config\.ts$|^(testing|messages|dist)\/|^[^/]+$/.test(file),
)

describe('no text is written where it cannot be translated', () => {
  test.each(files)('%s', (file) => {
    expect(untranslated(readFileSync(path.join(renderer, file), 'utf8'), file.endsWith('.svelte'))).toEqual(
      [],
    )
  })

  test('such texts are found in markup, attributes, expressions and code', () => {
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

/** What people would read in a component or, when it is none, in a module. */
function untranslated(source: string, component: boolean): string[] {
  const root = parse(component ? source : `<script lang="ts">${source}</script>`, { modern: true })
  const found: string[] = []
  visit(root as unknown as Node, [], found)
  return found
}

/** What holds code, not words. */
const quiet = (node: Node) =>
  ['StyleSheet', 'ImportDeclaration', 'ThrowStatement', 'Comment'].includes(node.type) ||
  (node.type.startsWith('TS') && !('expression' in node)) ||
  node.type === 'StyleDirective' ||
  (node.type === 'CallExpression' && noSpeaker(node['callee'] as Node)) ||
  (node.type === 'RegularElement' && ['code', 'pre', 'kbd'].includes(String(node['name']))) ||
  (node.type === 'Component' && node['name'] === 'Command') ||
  (node.type === 'Attribute' && !spoken.test(String(node['name'])))

const noSpeaker = ({ name, property }: Node) =>
  ['texts', 'matchMedia', 'includes', 'closest', 'querySelector', 'onUrlAction'].includes(
    String(name ?? (property as Node | undefined)?.['name']),
  )

const spoken =
  /^(label|title|placeholder|alt|verb|what|hint|word|text|note|does|empty|waiting|aria-(label|description|valuetext))$/

function visit(node: Node, above: readonly Node[], found: string[]): void {
  if (quiet(node)) return
  const text = textOf(node, above)
  if (text !== undefined && /\p{L}{2}/u.test(text.replaceAll(names, ''))) found.push(text.trim())
  const path = [node, ...above]
  for (const [key, value] of Object.entries(node)) {
    if (['loc', 'metadata', 'leadingComments', 'trailingComments'].includes(key)) continue
    for (const child of Array.isArray(value) ? value : [value])
      if (child !== null && typeof child === 'object' && 'type' in child) visit(child as Node, path, found)
  }
}

/** The words of a node that is read as it stands; nothing for keys, addresses, class names. */
function textOf(node: Node, [parent, ...above]: readonly Node[]): string | undefined {
  if (node.type === 'Text') {
    const text = String(node['data'])
    // In a field stands a word, or an example of what to write there.
    return parent?.['name'] === 'placeholder' && !/^\p{Lu}\p{Ll}/u.test(text) ? undefined : text
  }
  if (node.type === 'TemplateElement') {
    const text = (node['value'] as { raw: string }).raw
    return prose.test(text) && !/^(submarine |color-mix\()/.test(text) ? text : undefined
  }
  if (node.type !== 'Literal' || typeof node['value'] !== 'string') return undefined
  const text = node['value']
  const key = parent?.type === 'Property' ? String((parent['key'] as Node)['name']) : ''
  // A command is typed as it is.
  if (text.startsWith('submarine ') || key === 'command') return undefined
  if (prose.test(text)) return text
  const shown =
    (parent?.type === 'ConditionalExpression' || parent?.type === 'LogicalExpression') &&
    parent['test'] !== node &&
    above[0]?.type === 'ExpressionTag'
  // A fact's name is read; the name of a file or a field is not.
  const named = spoken.test(key) || (key === 'name' && /^\p{Lu}\p{Ll}/u.test(text))
  return shown || named ? text : undefined
}

/** Two words beside each other. */
const prose = /\p{L}{2,}[,.:]? \p{L}{2,}/u
