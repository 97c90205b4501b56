import { mkdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { UsageError } from '../failure.ts'

/**
 * Creates a directory and its parents, or throws UsageError. Node's recursive mkdir is avoided because it never
 * returns in places such as /proc, and fails for the root of a Windows drive.
 */
export async function makeDirectory(given: string, mode = 0o777): Promise<void> {
  const directory = path.resolve(given)
  const found = await stat(directory).catch(() => undefined)
  if (found?.isDirectory()) return
  if (found) throw new UsageError(`${directory} is not a directory.`, 'Choose another path.')
  const parent = path.dirname(directory)
  if (parent !== directory) await makeDirectory(parent, mode)
  await mkdir(directory, { mode }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'EEXIST') return
    throw new UsageError(`Cannot create directory ${directory} (${error.code}).`, 'Choose another path.')
  })
}
