import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { Plugin } from 'vite'
import { listedIn, sectionsOf } from './pages/docs/sections.ts'

const books = ['guide', 'admin', 'reference']

const introduction = `# submarine-docker-cluster

> A lab's GPU servers as one cluster for training jobs, notebooks and model serving. Users work with the \`submarine\` CLI, the
> Python SDK, the REST API or the console.

The commands are not those of Apache Submarine, Slurm or Kubernetes. Check them with \`submarine COMMAND --help\`.
`

/**
 * Returns the documentation for coding assistants, as texts by URL path (format: llmstxt.org). `llms.txt` links to every page
 * that a README.md in `docs` lists, and `llms-full.txt` contains the whole user guide. `SKILL.md` follows agentskills.io.
 */
export function llmsFiles(docs: string): Map<string, string> {
  const files = new Map<string, string>()
  files.set('docs/known-limitations.md', readFileSync(path.join(docs, 'known-limitations.md'), 'utf8'))
  files.set('SKILL.md', readFileSync(path.join(docs, 'SKILL.md'), 'utf8'))
  const index = [
    introduction,
    'To run jobs, read [the skill](/SKILL.md) first. The whole user guide is also in [one file](/llms-full.txt).\n',
    '- [Known limitations](/docs/known-limitations.md): Missing features and their workarounds',
  ]
  const guide = [introduction]
  for (const book of books) {
    const read = (page: string) => readFileSync(path.join(docs, book, `${page}.md`), 'utf8')
    const sections = sectionsOf(read('README'))
    files.set(`docs/${book}/README.md`, read('README'))
    for (const section of sections.filter((one) => listedIn(one).length > 0)) {
      index.push(`\n## ${section.depth > 1 ? `${sections[0]?.title}: ` : ''}${section.title}\n`)
      for (const { title, page, summary } of listedIn(section)) {
        files.set(`docs/${book}/${page}.md`, read(page))
        index.push(`- [${title}](/docs/${book}/${page}.md): ${summary}`)
        // The spaces that align table columns would only use up an assistant's context.
        if (book === 'guide')
          guide.push(read(page).replaceAll(/^\|.*/gm, (row) => row.replaceAll(/( |-)\1{3,}/g, '$1')))
      }
    }
  }
  return files.set('llms.txt', `${index.join('\n')}\n`).set('llms-full.txt', guide.join('\n'))
}

/** Writes the files of `llmsFiles` beside the page, where every agent serves them. */
export const llmsTxt = (docs: string): Plugin => ({
  name: 'llms-txt',
  apply: 'build',
  generateBundle() {
    for (const [fileName, source] of llmsFiles(docs)) this.emitFile({ type: 'asset', fileName, source })
  },
})
