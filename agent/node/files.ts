import { open, readFile, rename, rm } from 'node:fs/promises'
import path from 'node:path'

/** Writes a small JSON file atomically and durably. */
export async function writeJson(file: string, value: unknown): Promise<void> {
  const draft = `${file}.draft`
  const handle = await open(draft, 'w', 0o600)
  try {
    await handle.writeFile(JSON.stringify(value))
    await handle.sync()
  } finally {
    await handle.close()
  }
  await rename(draft, file)
  await syncFolder(path.dirname(file))
}

/** Reads a JSON file, or returns undefined if it does not exist. */
export async function readJson(file: string): Promise<unknown> {
  const text = await readFile(file, 'utf8').catch(absent)
  return text === undefined ? undefined : (JSON.parse(text) as unknown)
}

export async function removeFile(file: string): Promise<void> {
  await rm(file, { force: true })
  await syncFolder(path.dirname(file))
}

export { removeTree } from '../store/disk.ts'

async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}

/** A `.catch` handler that turns a missing file into undefined and rethrows other errors. */
export function absent(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
  throw error
}
