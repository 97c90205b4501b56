/**
 * The top-level directories of a task's tree: /output, /code, the temporary home, and whatever else is in the parent
 * directory of the code. Users see their contents together. If several have the same name, the first one keeps it.
 */
export const outputRoots = ['output', 'code', 'home', 'parent'] as const
export type OutputRoot = (typeof outputRoots)[number]

/** Returns the root that shows a top-level name without a suffix, or undefined if no root has that name. */
export type RootOf = (name: string) => Promise<OutputRoot | undefined>

/** Returns the first root for which `has` is true. */
export async function firstRoot(
  has: (root: OutputRoot) => Promise<unknown>,
): Promise<OutputRoot | undefined> {
  for (const root of outputRoots) if (await has(root)) return root
  return undefined
}

/** Returns a top-level name of a root as users see it, such as `logs` or `logs~code`. */
export const shownName = async (root: OutputRoot, name: string, rootOf: RootOf): Promise<string> =>
  root === outputRoots[0] || (await rootOf(name)) === root ? name : `${name}~${root}`

/** Reverses `shownName` for a whole path. Returns its root and the path below that. */
export async function locateOutput(shown: string, rootOf: RootOf): Promise<[OutputRoot, string] | undefined> {
  const [top = ''] = shown.split('/', 1)
  const plain = await rootOf(top)
  if (plain) return [plain, shown]
  const root = outputRoots.find((one) => top.endsWith(`~${one}`))
  const name = top.slice(0, top.lastIndexOf('~'))
  return root && !['', '.', '..'].includes(name) ? [root, name + shown.slice(top.length)] : undefined
}
