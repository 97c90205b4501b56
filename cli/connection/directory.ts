import { mkdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { UsageError } from '../failure.ts'

/**
 * Creates a directory and its parents, or throws UsageError. Node's recursive mkdir is avoided because it never
 * returns in places such as /proc.
 */
export async function makeDirectory(given: string, mode = 0o777): Promise<void> {
  const folder = path.resolve(given)
  const found = await stat(folder).catch(() => undefined)
  if (found?.isDirectory()) return
  if (found) throw new UsageError(`${folder} is not a directory.`, 'Choose another path.')
  const parent = path.dirname(folder)
  if (parent !== folder) await makeDirectory(parent, mode)
  await mkdir(folder, { mode }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'EEXIST') return
    throw new UsageError(`Cannot create directory ${folder} (${error.code}).`, 'Choose another path.')
  })
}
