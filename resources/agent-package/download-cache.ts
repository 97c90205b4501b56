import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import path from 'node:path'

const cache = path.join(import.meta.dirname, '../../node_modules/.cache/agent-programs')

/** Returns whether `cached` would download nothing. */
export const isCached = (name: string): boolean => existsSync(path.join(cache, name))

/**
 * Returns the directory of a download. If it is missing, `download` gets a temporary directory, and returns the
 * directory in it to retain. An interrupted download is never used.
 */
export async function cached(name: string, download: (work: string) => Promise<string>): Promise<string> {
  const directory = path.join(cache, name)
  if (isCached(name)) return directory
  await mkdir(cache, { recursive: true })
  // A short name, because paths on Windows are limited to 260 characters.
  const work = await mkdtemp(path.join(cache, 'tmp'))
  try {
    const result = await download(work)
    // Another process may have finished the same download meanwhile.
    if (!isCached(name)) await rename(result, directory)
  } finally {
    await rm(work, { recursive: true, maxRetries: 5 })
  }
  return directory
}
