import { marked } from 'marked'

/** Returns the fenced code blocks of one language, in order, also those inside lists. */
export function codeBlocks(markdown: string, language: string): string[] {
  const blocks: string[] = []
  void marked.walkTokens(marked.lexer(markdown), (token) => {
    if (token.type === 'code' && token.lang === language) blocks.push(String(token.text))
  })
  return blocks
}
