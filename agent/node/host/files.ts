import { readFile, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { syncFolder } from '../../store/disk.ts'

/** Writes a small JSON file atomically and durably. */
export async function writeJson(file: string, value: unknown): Promise<void> {
  const draft = `${file}.draft`
  await writeFile(draft, JSON.stringify(value), { mode: 0o600, flush: true })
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

export { removeTree } from '../../store/disk.ts'

/** A `.catch` handler that turns a missing file into undefined and rethrows other errors. */
export function absent(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
  throw error
}
