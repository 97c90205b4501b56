import { marked, type Token, type Tokens } from 'marked'

/** A heading, and the blocks up to the next heading. */
export interface Section {
  readonly depth: number
  readonly title: string
  readonly anchor: string
  readonly blocks: Token[]
}

/** Removes link targets, comments and the most common markup. */
export const plainText = (markdown: string): string =>
  markdown.replaceAll(/\[(.*?)\]\(.*?\)|<!--.*?-->|```\w*|-{3,}|\*\*|[`|\\]/g, '$1').replaceAll(/\s+/g, ' ')

/** Splits a page at its headings. The anchors are the same as on GitHub. */
export function sectionsOf(markdown: string): Section[] {
  const sections: Section[] = []
  const counts = new Map<string, number>()
  for (const token of marked.lexer(markdown)) {
    if (token.type === 'heading') {
      const { depth, text } = token as Tokens.Heading
      const title = plainText(text)
      const slug = title
        .toLowerCase()
        .replaceAll(/[^\p{L}\d_ -]/gu, '')
        .replaceAll(' ', '-')
      const count = counts.get(slug) ?? 0
      counts.set(slug, count + 1)
      sections.push({ depth, title, anchor: count ? `${slug}-${count}` : slug, blocks: [] })
    } else if (!['space', 'html'].includes(token.type)) sections.at(-1)?.blocks.push(token)
  }
  return sections
}

export const sourceOf = ({ blocks }: Section): string => blocks.map(({ raw }) => raw).join('\n')

/** Returns the pages that a section of a README.md lists in a table, whose second column is the summary. */
export const listedIn = (section: Section): { title: string; page: string; summary: string }[] =>
  [...sourceOf(section).matchAll(/^\| \[(.+?)\]\(([\w-]+)\.md\) *\| (.*?) *\|$/gm)].map(
    ([, title = '', page = '', summary = '']) => ({ title, page, summary }),
  )
