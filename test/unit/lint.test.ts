import { describe, expect, it } from 'vitest'
import { checkImports } from '../lint/imports.ts'
import { checkLinks } from '../lint/links.ts'
import { checkPackedCode } from '../lint/packed-code.ts'
import { checkPrettierIgnore } from '../lint/prettier-ignore.ts'
import type { Finding, Sources } from '../lint/sources.ts'
import { checkTerms } from '../lint/terms.ts'

const run = (check: (sources: Sources) => Finding[], files: Record<string, string>) =>
  check(new Map(Object.entries(files))).map(({ file, line, message }) => `${file}:${line}: ${message}`)

it('the documentation linter finds broken links and pages that no index lists', () => {
  const files = {
    'docs/guide/README.md': '# Guide\n\n| Page | Content |\n| - | - |\n| [A](a.md) | Text |',
    'docs/guide/a.md':
      '# A\n## Use `x.y`\n[ok](#use-xy) `[code](no.md)` [web](https://a.example)\n![](no.png)',
    'docs/guide/b.md': '# B\n[bad](a.md#use)',
    'cli/a.ts': "// docs/guide/a.md\nsay('See /docs/guide/c in the console.')",
  }
  expect(run((sources) => checkLinks(sources, (file) => file in files), files)).toEqual([
    'docs/guide/a.md:4: Broken link no.png: docs/guide/no.png does not exist.',
    'docs/guide/b.md:2: Broken link a.md#use: docs/guide/a.md has no such heading.',
    'docs/guide/b.md:1: Add this page to a table in docs/guide/README.md.',
    'cli/a.ts:2: Broken link /docs/guide/c: docs/guide/c.md does not exist.',
  ])
})

it('the linter reports a link to a function that its file no longer declares', () => {
  const files = { 'a.md': '[`start`](a.ts)\n[`stop`](a.ts)', 'a.ts': 'const start = () => stop()' }
  expect(run((sources) => checkLinks(sources, () => true), files)).toEqual([
    'a.md:2: a.ts does not declare stop.',
  ])
})

describe('import cycles', () => {
  it.each([
    "import { a } from './a.ts'",
    "import type { A } from './a.ts'",
    "export * from './a.ts'",
    "await import('./a.ts')",
  ])('the linter finds an import cycle through %s', (statement) => {
    expect(run(checkImports, { 'cli/a.ts': "import './b.ts'", 'cli/b.ts': `\n${statement}` })).toEqual([
      'cli/b.ts:2: Import cycle: cli/b.ts -> cli/a.ts -> cli/b.ts',
    ])
  })

  it('the linter finds an import cycle through a type import in a Svelte component', () => {
    const files = {
      'renderer/a.ts': "import B from './B.svelte'",
      'renderer/B.svelte': `<script lang="ts" generics="T extends Set<string>">\n  import type { A } from './a.ts'\n</script>`,
    }
    expect(run(checkImports, files)).toEqual([expect.stringContaining('renderer/B.svelte:2: Import cycle')])
  })

  it('the linter does not report two import paths to one module as a cycle', () => {
    const files = {
      'cli/a.ts': "import './b.ts'\nimport './c.ts'",
      'cli/b.ts': "import './c.ts'",
      'cli/c.ts': '',
    }
    expect(run(checkImports, files)).toEqual([])
  })
})

describe('layers', () => {
  const check = (file: string, target: string) =>
    run(checkImports, { [file]: `import '${'../'.repeat(file.split('/').length - 1)}${target}'` })

  it.each([
    ['contract/a.ts', 'agent/state/a.ts'],
    ['renderer/a.ts', 'main/desktop/a.ts'],
    ['cli/testing/a.ts', 'test/setup/a.ts'],
    ['agent/cluster/a.ts', 'raft/core/core.ts'],
    ['raft/core/a.ts', 'raft/storage/a.ts'],
    ['raft/wire/a.ts', 'raft/driver/a.ts'],
    ['agent/state/a.ts', 'agent/store/a.ts'],
    ['agent/state/a.ts', 'agent/kinds/secret/service.ts'],
    ['agent/state/a.ts', 'agent/kinds/index.ts'],
    ['agent/state/apply.ts', 'agent/kinds/model/rules.ts'],
    ['agent/api/a.ts', 'agent/kinds/index.ts'],
    ['agent/api/a.ts', 'agent/kinds/model/service.ts'],
    ['agent/controllers/a.ts', 'agent/kinds/model/state.ts'],
    ['agent/kinds/model/rules.ts', 'agent/kinds/model/service.ts'],
    ['agent/kinds/model/handlers.ts', 'agent/http/a.ts'],
    ['agent/kinds/secret/state.ts', 'agent/api/a.ts'],
    ['agent/scheduler/a.ts', 'agent/plan-loop/planner.ts'],
    ['agent/node/a.ts', 'agent/http/a.ts'],
    ['agent/node/a.ts', 'agent/cluster/member.ts'],
    ['agent/node/host/a.ts', 'agent/node/attempt/a.ts'],
    ['agent/node/host/a.ts', 'agent/api/a.ts'],
    ['agent/node/runtimes/remote/a.ts', 'agent/node/runtimes/docker/a.ts'],
    ['agent/node/launch/a.ts', 'agent/node/task-runner.ts'],
    ['agent/http/a.ts', 'agent/compose/a.ts'],
    ['agent/api/a.ts', 'agent/api/testing/a.ts'],
  ])('the linter forbids %s to import %s', (file, target) => {
    expect(check(file, target)).toEqual([expect.stringContaining(`must not import ${target}`)])
  })

  it.each([
    ['renderer/a.ts', 'main/bridge/a.ts'],
    ['agent/state/apply.ts', 'agent/kinds/rules.ts'],
    ['agent/node/a.ts', 'agent/cluster-interface/cluster.ts'],
    ['agent/node/launch/a.ts', 'agent/node/inputs/a.ts'],
    ['agent/main.ts', 'agent/compose/a.ts'],
    ['agent/state/a.test.ts', 'test/setup/a.ts'],
  ])('the linter allows %s to import %s', (file, target) => expect(check(file, target)).toEqual([]))

  it('the linter reports a source directory that is not assigned to an architecture layer', () => {
    for (const file of ['agent/new/a.ts', 'agent/node/new/a.ts'])
      expect(check(file, 'contract/a.ts')).toEqual([expect.stringContaining('belongs to no layer')])
  })
})

describe('retired terms', () => {
  it('the terminology linter reports a banned term with its line number and its replacement', () => {
    expect(run(checkTerms, { 'cli/a.ts': 'const text = `Node ${name}\nis silent.`' })).toEqual([
      'cli/a.ts:2: "silent" is a retired term. Use "unreachable" or "not responding".',
    ])
  })

  it.each([
    ['cli/a.ts', "log('Sign in first.')"],
    ['cli/a.ts', "label('People')"],
    ['cli/a.ts', "log('Failed.\\nSomebody stopped it.')"],
    ['cli/a.ts', "log('Choose the user rank.')"],
    ['renderer/A.svelte', '<p>people</p>'],
    ['renderer/A.svelte', '<p title="Take back">x</p>'],
    ['renderer/A.svelte', "<p>{full ? 'No room' : ''}</p>"],
    ['README.md', 'The job gives\nway.'],
  ])('the terminology linter finds a banned term in %s: %s', (file, text) =>
    expect(run(checkTerms, { [file]: text })).toHaveLength(1),
  )

  it.each([
    ['cli/a.ts', "// somebody\nconst people = { level: 'silent' }"],
    ['cli/a.ts', "log('We recommend curl --silent for personal use.')"],
    ['cli/a.ts', "log('The rank of a process in distributed training.')"],
    ['cli/a.ts', "log('Default: objectClass is person') // allow-term"],
    ['cli/a.test.ts', "it('tells people')"],
    ['renderer/A.svelte', '<!-- people --><p class="a silent">x</p><style>.people { top: 0 }</style>'],
    ['docs/a.md', 'See `no room` and [this](silent).'],
  ])('the terminology linter reports no banned term in %s: %s', (file, text) =>
    expect(run(checkTerms, { [file]: text })).toEqual([]),
  )
})

it('the linter allows turning Prettier off only for an approved list of data tables', () => {
  const text = ['//', 'prettier-ignore'].join(' ')
  expect(run(checkPrettierIgnore, { 'contract/api/routes/nodes.ts': text, 'cli/a.ts': text })).toEqual([
    expect.stringMatching(/^cli\/a.ts:1: /),
  ])
})

it.each([
  ['a.ts', 'const [a, b] = [x, y]', 1],
  ['a.ts', 'let [a, b] = [x, y] as const', 1],
  ['a.ts', 'f({ c, ...{ a, b } })', 1],
  ['A.svelte', '<script lang="ts" generics="T extends A<B>">const [a, b] = [x, y]</script><p>Text</p>', 1],
  ['a.ts', '[a, b] = [b, a]', 0],
  ['a.ts', 'const [low, high] = [x, y].sort()', 0],
  ['a.ts', 'const [first] = [...set]', 0],
  ['a.ts', 'f({ ...(a && { a }), text: "...{ a }" })', 0],
])('the linter counts code that avoids line breaks in %s: %s', (file, text, count) =>
  expect(run(checkPackedCode, { [file]: text })).toHaveLength(count),
)
