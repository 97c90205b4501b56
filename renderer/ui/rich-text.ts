/** A run of text, or the name of a placeholder. */
export interface Piece {
  readonly kind: 'plain' | 'strong' | 'code' | 'part' | 'docs'
  readonly text: string
}

const marks =
  /\*\*(?<strong>.+?)\*\*|`(?<code>.+?)`|\{(?<part>\w+)\}|(?<=\s)(?<docs>\/docs\/(?:guide|admin|reference)\/[\w#-]+)/g

/** Parses the markup allowed in messages: `**strong**`, code in backticks, `{placeholder}` and documentation addresses. */
export function pieces(text: string): readonly Piece[] {
  const found: Piece[] = []
  let end = 0
  for (const match of text.matchAll(marks)) {
    if (match.index > end) found.push({ kind: 'plain', text: text.slice(end, match.index) })
    const [kind, inner] = Object.entries(match.groups ?? {}).find(([, value]) => value !== undefined)!
    found.push({ kind: kind as Piece['kind'], text: inner })
    end = match.index + match[0].length
  }
  if (end < text.length) found.push({ kind: 'plain', text: text.slice(end) })
  return found
}
