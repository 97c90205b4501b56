import { asTable, type Settings } from './project-files.ts'

/**
 * Returns `selected` with the options of `uv sync` that would add no package, such as a default group. The stand-ins
 * for uv and Poetry in container/builds/ accept only these. `args` are those of the build's `tool`.
 */
export function satisfiedOptions(
  pyproject: Settings,
  { tool, args }: { readonly tool?: string; readonly args: readonly string[] },
  selected: readonly string[],
): string[] {
  const keysOf = (...tables: string[]) =>
    tables.flatMap((table) => pyproject.entries(table).map(([key]) => key))
  const hasOldDev = ['poetry', 'uv'].some((name) => pyproject.has(`tool.${name}.dev-dependencies`))
  const defined = {
    extra: keysOf('project.optional-dependencies', 'tool.poetry.extras'),
    group: [...keysOf('dependency-groups', 'tool.poetry.group'), ...(hasOldDev ? ['dev'] : [])],
  }
  const uvDefaults = [pyproject.get('tool.uv.default-groups') ?? 'dev'].flat()
  const isDefault = (group: string) =>
    tool === 'poetry'
      ? !asTable(asTable(pyproject.get('tool.poetry.group'))[group]).optional
      : tool === 'uv' && (uvDefaults.includes(group) || uvDefaults.includes('all'))
  const options = new Set([...selected, ...args.filter((arg) => arg.startsWith('--group='))])
  // These options leave out a default, or select from another pyproject.toml.
  if (selected.some((option) => /^--(no-|only-|package|all-packages)/.test(option))) return [...options]
  for (const [kind, names] of Object.entries(defined)) {
    for (const name of names.slice(0, 200))
      if (options.has(`--all-${kind}s`) || (kind === 'group' && isDefault(name)))
        options.add(`--${kind}=${name}`)
    if (names.every((name) => options.has(`--${kind}=${name}`))) options.add(`--all-${kind}s`)
  }
  // Only the build backend knows the extras of a setup.py.
  const isStatic =
    pyproject.has('tool.poetry') ||
    (pyproject.has('project') && !pyproject.list('project.dynamic').includes('optional-dependencies'))
  if (!isStatic && !selected.includes('--all-extras')) options.delete('--all-extras')
  return [...options].filter((option) => /^\S{1,100}$/.test(option))
}
