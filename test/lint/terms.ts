// Finds retired terms in text that users read: strings in product code, Svelte markup and the documentation.
import { parse } from 'svelte/compiler'
import ts from 'typescript'
import { retiredTerms } from './glossary.ts'
import { type Finding, isTestCode, lineAt, type Sources } from './sources.ts'

/** A piece of user-facing text, and its offset in the file. */
type Piece = readonly [text: string, offset: number]

const rules = retiredTerms.map(([term, instead, unless]) => ({
  // A word inside a path, a flag or a dotted name is an identifier.
  pattern: new RegExp(`(?<![\\w/.$=-])(${term.replaceAll(' ', '\\s+')})(?![\\w/=]|[.-]\\w)`, 'gi'),
  instead,
  unless,
}))

/** Returns every use of a retired term. A line that contains `allow-term` in a comment is exempt. */
export function checkTerms(sources: Sources): Finding[] {
  return [...sources].flatMap(([file, source]) =>
    piecesOf(file, source).flatMap(([text, offset]) =>
      rules.flatMap(({ pattern, instead, unless }) =>
        [...text.matchAll(pattern)].flatMap((match) => {
          const line = lineAt(source, offset + match.index)
          const context = source.split('\n')[line - 1] ?? ''
          if (context.includes('allow-term') || unless?.test(context)) return []
          return [
            {
              file,
              line,
              message: `"${match[0].replaceAll(/\s+/g, ' ')}" is a retired term. Use ${instead}.`,
            },
          ]
        }),
      ),
    ),
  )
}

function piecesOf(file: string, source: string): Piece[] {
  if (isTestCode(file)) return []
  if (file.endsWith('.md')) return [[withoutCode(source), 0]]
  if (file.endsWith('.svelte')) return sveltePieces(source)
  return /\.(ts|js)$/.test(file) ? scriptPieces(file, source) : []
}

/** Blanks inline code and link targets. Fenced blocks stay, because they show the product's output. */
const withoutCode = (markdown: string) =>
  markdown.replaceAll(/`[^`\n]+`|\]\([^)\s]+\)/g, (code) => ' '.repeat(code.length))

/** A single lower-case word is a key or a code, not text. */
const isProse = (text: string) => /\s|^[A-Z][a-z]/.test(text)

function scriptPieces(file: string, source: string): Piece[] {
  const pieces: Piece[] = []
  const root = ts.createSourceFile(file, source, ts.ScriptTarget.Latest)
  const visit = (node: ts.Node): void => {
    if (ts.isLiteralTypeNode(node)) return
    if ((ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) && isProse(node.text))
      // Escapes are blanked so that `\n` does not join the word after it.
      pieces.push([node.getText(root).replaceAll(/\\./g, '  '), node.getStart(root)])
    ts.forEachChild(node, visit)
  }
  visit(root)
  return pieces
}

function sveltePieces(source: string): Piece[] {
  const pieces: Piece[] = []
  const visit = (value: unknown, inAttribute: boolean): void => {
    if (typeof value !== 'object' || value === null) return
    const {
      type,
      name,
      start = 0,
      end,
    } = value as { type?: string; name?: string; start?: number; end?: number }
    if (type === 'StyleSheet' || type === 'TSLiteralType' || (type === 'Attribute' && name === 'class'))
      return
    if (type === 'Text' || type === 'Literal' || type === 'TemplateElement') {
      const text = source.slice(start, end)
      if ((type === 'Text' && !inAttribute) || isProse(text.replace(/^['"]/, ''))) pieces.push([text, start])
    } else for (const child of Object.values(value)) visit(child, inAttribute || type === 'Attribute')
  }
  visit(parse(source, { modern: true }), false)
  return pieces
}
