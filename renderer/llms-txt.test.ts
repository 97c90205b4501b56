import { globSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { llmsFiles } from './llms-txt.ts'

const root = path.join(import.meta.dirname, '..')
const files = llmsFiles(path.join(root, 'docs'))

test('llms.txt links to every page of the guides and references', () => {
  const links = [...(files.get('llms.txt') ?? '').matchAll(/^- \[.+?\]\(\/(.+?)\): \S/gm)].map(
    ([, link = '']) => link,
  )
  const pages = globSync(['docs/{guide,admin,reference}/*.md', 'docs/known-limitations.md'], { cwd: root })
  expect(links.toSorted()).toEqual(pages.filter((page) => !page.endsWith('README.md')).toSorted())
  expect(links.filter((link) => !files.has(link))).toEqual([])
})

test('llms-full.txt contains the user guide without the padding of its tables', () => {
  const text = files.get('llms-full.txt')
  expect(text).toContain('\n# Tutorial: train, track and serve\n')
  expect(text).toContain('\n    mlflow.log_params(vars(args))\n')
  expect(text).not.toMatch(/^\|.* {4}/m)
  expect(text).not.toContain('\n# Install a cluster\n')
})
