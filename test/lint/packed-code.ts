import ts from 'typescript'
import { type Finding, lineAt, type Sources } from './sources.ts'

/** Returns each `const [a, b] = [x, y]` and `...{ a, b }`, which only serve to avoid Prettier's line breaks. */
export function checkPackedCode(sources: Sources): Finding[] {
  const findings: Finding[] = []
  for (const [file, text] of sources) {
    // Parsing is slow, so it is limited to the files that may have either form.
    if (!/\.(ts|js|svelte)$/.test(file) || !/\]\s*=\s*\[|\.\.\.\{/.test(text)) continue
    const source = ts.createSourceFile('source.ts', scriptsOf(file, text), ts.ScriptTarget.Latest)
    const visit = (node: ts.Node): void => {
      const message = messageFor(node)
      if (message) findings.push({ file, line: lineAt(text, node.getStart(source)), message })
      ts.forEachChild(node, visit)
    }
    visit(source)
  }
  return findings
}

/** Replaces a component's markup with spaces, which keeps the offsets of its scripts. */
function scriptsOf(file: string, text: string): string {
  if (!file.endsWith('.svelte')) return text
  return text.replace(/(^|<\/script>)[^]*?(<script("[^"]*"|[^>])*>|$)/g, ({ length }) => ' '.repeat(length))
}

function messageFor(node: ts.Node): string | undefined {
  if (ts.isSpreadAssignment(node) && ts.isObjectLiteralExpression(node.expression))
    return 'Write these properties directly, without `...{ }`.'
  if (!ts.isVariableDeclaration(node) || !ts.isArrayBindingPattern(node.name) || !node.initializer) return
  const value = ts.isAsExpression(node.initializer) ? node.initializer.expression : node.initializer
  if (ts.isArrayLiteralExpression(value) && !value.elements.some(ts.isSpreadElement))
    return 'Declare each variable on its own line.'
  return undefined
}
