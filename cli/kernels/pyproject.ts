// Pip gets only `project.dependencies` (PEP 621). If a tool's settings give one another source, pip would install the public
// package of that name, which anyone may have published.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import ignore from 'ignore'
import { parse } from 'smol-toml'
import { ProblemError } from '../../contract/api/problem.ts'
import { UsageError } from '../failure.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'

type Table = Readonly<Record<string, unknown>>

const asTable = (value: unknown) => (typeof value === 'object' && value ? value : {}) as Table
const valueAt = (table: unknown, keys: string) => keys.split('.').reduce((at, key) => asTable(at)[key], table)
const listAt = (table: unknown, keys: string): unknown[] => [valueAt(table, keys) ?? []].flat()
const entriesAt = (table: unknown, keys: string) => Object.entries(asTable(valueAt(table, keys)))

/** Returns the name in a requirement, normalized as in PEP 503. */
const nameOf = (requirement: string) =>
  (/#egg=([\w.-]+)/.exec(requirement) ?? /^(?:-e +)?([\w.-]+)/.exec(requirement.trim()))?.[1]
    ?.toLowerCase()
    .replaceAll(/[-_.]+/g, '-') ?? ''

const isPyPi = (url: unknown) => /^https:\/\/pypi\.org\/simple\/?$/.test(String(url))
/** Tasks run on Linux. Any other marker is assumed to apply. */
const otherSystem = /^(sys_platform|platform_system) *(== *.(win32|windows|darwin)|!= *.linux).$/i

/** Returns the error for packages that pip would get from the wrong place. */
export const unsupportedSource = (file: string, why: string) =>
  new UsageError(
    plain(
      `Cannot install the packages of ${file}: ${why}. A public package of the same name could be installed instead.`,
    ),
    'Use a requirements file (--kernel FILE) with "NAME @ URL" or --index-url, and add local packages to PYTHONPATH. Or use an image that has the packages, with --no-kernel.',
  )

/**
 * Returns the dependencies of a pyproject.toml as lines for pip. Throws UsageError if pip cannot get one from its source,
 * and ProblemError `invalid_spec` for invalid TOML.
 */
export function dependenciesIn(terminal: Terminal, file: string, text: string): string[] {
  const project = parseToml(file, text)
  const lines = listAt(project, 'project.dependencies').map(String)
  const uv = uvSettings(path.dirname(file), project)
  const [found] = ownSources(project, lines, uv)
  if (found) throw unsupportedSource(path.basename(file), `${found[0]} has its own source in ${found[1]}`)
  if (valueAt(project, 'tool.poetry.dependencies'))
    terminal.err(
      'warning: Only project.dependencies in pyproject.toml is read, not the settings of Poetry.\n',
    )
  const [index, ...others] = lines.length ? searchedIndexes(project, uv) : []
  if (!index || [index, ...others].every(({ url }) => !url || isPyPi(url))) return lines
  if (index.replacesPyPi && !others.length && /^https?:/.test(String(index.url)))
    return [`--index-url ${String(index.url)}`, ...lines]
  throw unsupportedSource(
    path.basename(file),
    `the settings of ${index.tool} name an additional package index`,
  )
}

function parseToml(file: string, text = existsSync(file) ? readFileSync(file, 'utf8') : ''): Table {
  try {
    return parse(text)
  } catch (error) {
    throw new ProblemError('invalid_spec', `${file} is not valid: ${(error as Error).message.split('\n')[0]}`)
  }
}

/** Returns uv's settings for a project, and then for its workspace (https://docs.astral.sh/uv/concepts/projects/workspaces/). */
function uvSettings(directory: string, project: Table): unknown[] {
  const settingsIn = (at: string, pyproject: Table) => [
    valueAt(pyproject, 'tool.uv'),
    parseToml(path.join(at, 'uv.toml')),
  ]
  const own = settingsIn(directory, project)
  for (let at = directory; at !== path.dirname(at) && !valueAt(project, 'tool.uv.workspace');) {
    at = path.dirname(at)
    if (!existsSync(path.join(at, 'pyproject.toml'))) continue
    const outer = parseToml(path.join(at, 'pyproject.toml'))
    const isIn = (list: string) =>
      ignore()
        .add(listAt(outer, `tool.uv.workspace.${list}`).map((glob) => path.posix.join('/', String(glob))))
        .ignores(`${path.relative(at, directory)}/`)
    return isIn('members') && !isIn('exclude') ? [...own, ...settingsIn(at, outer)] : own
  }
  return own
}

/** Yields the packages that do not come from the default index, each with the setting that says so. */
function* ownSources(
  project: Table,
  lines: string[],
  uv: unknown[],
): Generator<[name: string, setting: string]> {
  const needed = new Set(lines.map(nameOf))
  for (const line of lines)
    if (/^[^@;]*@(?! *(\w+\+)?(https?|ssh|git):)/.test(line)) yield [nameOf(line), 'project.dependencies']

  const overrides = uv
    .flatMap((one) => [...listAt(one, 'override-dependencies'), ...listAt(one, 'constraint-dependencies')])
    .map(String)
  for (const line of overrides) if (lines.length && line.includes('@')) yield [nameOf(line), 'tool.uv']
  const indexes = uv.flatMap((one) => listAt(one, 'index')).map(asTable)
  const applies = ({ marker, extra, group, index }: Table) =>
    !extra &&
    !group &&
    !otherSystem.test(String(marker)) &&
    !(
      index &&
      indexes.some(
        (one) => one['name'] === index && (isPyPi(one['url']) || (one['default'] && !one['explicit'])),
      )
    )
  const sources = new Map(
    uv
      .toReversed()
      .flatMap((one) => entriesAt(one, 'sources').map(([name, source]) => [nameOf(name), source] as const)),
  )
  for (const name of [...needed, ...overrides.map(nameOf)])
    if ([sources.get(name) ?? []].flat().map(asTable).some(applies)) yield [name, 'tool.uv.sources']

  const hasSource = ({ path, file, git, url, index, source = 'pypi', optional }: Table) =>
    !optional && (path ?? file ?? git ?? url ?? index ?? !/^pypi$/i.test(String(source)))
  for (const setting of ['tool.poetry.dependencies', 'tool.pixi.pypi-dependencies'])
    for (const [name, source] of entriesAt(project, setting)) {
      // Before version 2, Poetry listed all dependencies in its own table.
      const isNeeded = lines.length ? needed.has(nameOf(name)) : setting.includes('poetry')
      if (isNeeded && [source].flat().map(asTable).some(hasSource)) yield [nameOf(name), setting]
    }
  for (const setting of ['tool.pdm.dev-dependencies', 'dependency-groups'])
    for (const line of entriesAt(project, setting).flatMap(([, group]) => group))
      if (
        typeof line === 'string' &&
        line.includes('://') &&
        needed.has(nameOf(line)) &&
        !lines.includes(line)
      )
        yield [nameOf(line), setting]
  for (const [name, value] of entriesAt(project, 'tool.pdm.resolution.overrides'))
    if (String(value).includes('://')) yield [nameOf(name), 'tool.pdm.resolution.overrides']
}

/** Returns the indexes that the project's tool searches for every package. */
function searchedIndexes(
  project: Table,
  uv: unknown[],
): { tool: string; url: unknown; replacesPyPi: boolean }[] {
  const ofUv = (key: string) => uv.flatMap((one) => listAt(one, key))
  const named = (tool: string, all: unknown[], replacesPyPi: (index: Table) => boolean) =>
    all
      .map(asTable)
      .filter(({ explicit, priority }) => !explicit && priority !== 'explicit')
      .map((one) => ({ tool, url: one['url'], replacesPyPi: replacesPyPi(one) }))
  return [
    ...named('uv', ofUv('index'), (one) => !!one['default'] && one['format'] !== 'flat'),
    ...['index-url', 'extra-index-url', 'find-links'].flatMap((key) =>
      ofUv(key).map((url) => ({ tool: 'uv', url, replacesPyPi: key === 'index-url' })),
    ),
    ...named(
      'Poetry',
      listAt(project, 'tool.poetry.source'),
      ({ priority = 'primary', secondary }) =>
        !secondary && (priority === 'primary' || priority === 'default'),
    ),
    ...named('PDM', listAt(project, 'tool.pdm.source'), ({ name }) => name === 'pypi'),
    ...named('Rye', listAt(project, 'tool.rye.sources'), ({ name }) => name === 'default'),
  ]
}
