// An environment has no code, so it takes a project's dependencies as the lines of a requirements file.
// A project that those lines cannot describe is refused, because pip would install other packages of the same names.
import { execFile } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import ignore from 'ignore'
import { parse } from 'smol-toml'
import { requirementLines } from '../../contract/kernels/definition.ts'
import { UsageError } from '../failure.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'

export const valueAt = (table: unknown, keys: string): unknown =>
  keys.split('.').reduce((at, key) => (at as Record<string, unknown> | undefined)?.[key], table)
export const listAt = (table: unknown, keys: string): unknown[] => [valueAt(table, keys) ?? []].flat()

/** Returns the name in a requirement, normalized as in PEP 503. */
export const packageName = (requirement: string): string =>
  /^[\w.-]+/
    .exec(requirement.trim())?.[0]
    .toLowerCase()
    .replaceAll(/[-_.]+/g, '-') ?? ''

/** Returns the error for a file that can be installed only together with its project. */
export const needsProject = (file: string, why: string, remedy: string): UsageError =>
  new UsageError(
    plain(`Cannot install the packages of ${path.basename(file)}: ${why}.`),
    `${remedy} Or use \`submarine run\` in the project's directory, which installs the whole project.`,
  )

/** The settings that change which packages are installed, or where they come from. */
const toolSettings = Object.entries({
  uv: 'sources index index-url extra-index-url find-links no-index pip exclude-newer exclude-newer-package exclude-dependencies override-dependencies constraint-dependencies dependency-metadata resolution prerelease',
  poetry: 'dependencies source',
  pdm: 'source resolution dev-dependencies',
  pixi: 'dependencies pypi-dependencies pypi-options',
  rye: 'sources',
}).flatMap(([tool, keys]) => keys.split(' ').map((key) => `tool.${tool}.${key}`))
const useLock = 'Use the uv.lock that `uv lock` writes, or a requirements file that your tool exports.'

/** Returns `project.dependencies` (PEP 621). Throws UsageError if they are not the whole definition. */
export function declaredRequirements(file: string): string[] {
  const project = readToml(file)
  const directory = path.dirname(file)
  const other =
    ['uv.lock', 'poetry.lock', 'pdm.lock', 'pylock.toml', 'uv.toml'].find((name) =>
      existsSync(path.join(directory, name)),
    ) ??
    toolSettings.find((setting) => valueAt(project, setting) !== undefined) ??
    (workspaceOf(directory) && 'its uv workspace')
  if (other) throw needsProject(file, `${other} would be ignored`, useLock)
  if (!valueAt(project, 'project') || listAt(project, 'project.dynamic').includes('dependencies'))
    throw needsProject(file, 'they are not listed in project.dependencies', useLock)
  const lines = listAt(project, 'project.dependencies').map(String)
  // PDM lets a group replace a dependency with a local copy.
  const groups = Object.values(valueAt(project, 'dependency-groups') ?? {}).flat()
  if (groups.some((line) => typeof line === 'string' && line.includes('://') && !lines.includes(line)))
    throw needsProject(file, 'a source in dependency-groups would be ignored', useLock)
  return lines
}

/** Returns the packages of a uv.lock with their hashes, without the project itself. Throws UsageError. */
export async function lockedRequirements({ env }: Terminal, file: string): Promise<string[]> {
  const cwd = path.dirname(file)
  // With --frozen, uv starts no interpreter and no build backend.
  const args = 'export --frozen --offline --no-cache --no-emit-project --color=never'.split(' ')
  const { stdout } = await promisify(execFile)('uv', [...args, '--project', cwd], {
    env,
    maxBuffer: 64 * 1024 ** 2,
  }).catch(({ code, stderr, message }: NodeJS.ErrnoException & { stderr?: string }) => {
    throw code === 'ENOENT'
      ? new UsageError('Cannot read uv.lock: uv not found.', 'Install uv, and add it to your PATH.')
      : new UsageError(`Cannot read uv.lock: ${plain(stderr?.trim() || message)}`)
  })
  const lines = requirementLines(stdout)
  const locked = listAt(readToml(file), 'package')
  const [stale] = listAt(readToml(path.join(cwd, 'pyproject.toml')), 'project.dependencies')
    .map(String)
    .filter(
      (line) => !line.includes(';') && !locked.some((one) => valueAt(one, 'name') === packageName(line)),
    )
  if (stale) throw new UsageError(`uv.lock is out of date: it lacks ${plain(stale)}.`, 'Run `uv lock`.')
  // The export does not say which index a package comes from.
  const names = new Set(lines.map(packageName))
  const used = locked.filter((one) => names.has(String(valueAt(one, 'name'))))
  const [index, ...others] = new Set(used.flatMap((one) => listAt(one, 'source.registry').map(String)))
  if (others.length || (index && !/^https?:/.test(index)))
    throw needsProject(
      file,
      `they come from ${[index, ...others].join(' and ')}`,
      'Use the output of `uv export --no-emit-project --emit-index-url`, if any of these may supply any package.',
    )
  return !index || index.startsWith('https://pypi.org/simple') ? lines : [`--index-url ${index}`, ...lines]
}

/** Returns the packages that an editable installation of a project needs (PEP 518 and PEP 660). */
export const buildRequirements = (directory: string): string[] =>
  backendRequirements(readToml(path.join(directory, 'pyproject.toml')))

/** Like `buildRequirements`, for a parsed pyproject.toml. */
export function backendRequirements(project: unknown): string[] {
  const lines = listAt(project, 'build-system.requires').map(String)
  if (!lines.length) return ['setuptools', 'wheel']
  return lines.map(packageName).includes('hatchling') ? [...lines, 'editables'] : lines
}

/** Returns the nearest project above a directory. */
export function projectAbove(directory: string): string | undefined {
  const parent = path.dirname(directory)
  if (parent === directory) return undefined
  return ['pyproject.toml', 'setup.py'].some((name) => existsSync(path.join(parent, name)))
    ? parent
    : projectAbove(parent)
}

/** Returns the root of the uv workspace that has a directory as a member (https://docs.astral.sh/uv/concepts/projects/workspaces/). */
export function workspaceOf(directory: string): string | undefined {
  const root = projectAbove(directory)
  if (!root) return undefined
  const workspace = valueAt(readToml(path.join(root, 'pyproject.toml')), 'tool.uv.workspace')
  const isIn = (list: string) =>
    ignore()
      .add(listAt(workspace, list).map((glob) => path.posix.join('/', String(glob))))
      .ignores(`${path.relative(root, directory)}/`)
  return isIn('members') && !isIn('exclude') ? root : undefined
}

export function readToml(file: string): unknown {
  try {
    return existsSync(file) ? parse(readFileSync(file, 'utf8')) : {}
  } catch (error) {
    throw new UsageError(`Cannot read ${file}: ${(error as Error).message.split('\n')[0]}`)
  }
}
