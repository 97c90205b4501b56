import { existsSync } from 'node:fs'
import { mkdir, readFile, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { lockData, recoveryFolder } from '../store/data-directory/data-folder.ts'
import { writeFileDurably } from '../store/data-directory/files.ts'
import { syncFolder, whenAbsent } from '../store/disk.ts'

/** The commit marker, which is written last. Once it exists, the staged files only need to be moved into place. */
const readyFile = 'ready'
/** Files of the old group that are recreated at the next start. */
const dropped = ['state', 'peers.json', 'peers-learned.json']
const replaced = ['log', 'tls', 'cluster.key', 'identity.json']

/** Creates an empty staging directory for a recovery and returns its path. */
export async function beginSwap(data: string): Promise<string> {
  const staging = join(data, recoveryFolder)
  await rm(staging, { recursive: true, force: true })
  await mkdir(join(staging, 'log'), { recursive: true, mode: 0o700 })
  await mkdir(join(staging, 'tls'), { mode: 0o700 })
  return staging
}

/** Moves the staged files into place. Returns the directory that the old files were moved to. */
export async function commitSwap(data: string, name: string): Promise<string> {
  const staging = join(data, recoveryFolder)
  await syncFolder(staging)
  await writeFileDurably(join(staging, readyFile), name)
  return putInPlace(data, name)
}

/** Completes an interrupted recovery if it was committed, and discards it otherwise. */
export async function resumeSwap(data: string): Promise<string | undefined> {
  const staging = join(data, recoveryFolder)
  if (!existsSync(staging)) return undefined
  const unlock = await lockData(data)
  try {
    if (existsSync(join(staging, readyFile)))
      return await putInPlace(data, await readFile(join(staging, readyFile), 'utf8'))
    await rm(staging, { recursive: true, force: true })
    return undefined
  } finally {
    await unlock()
  }
}

/** Every step is idempotent, because an interrupted run may have completed it. */
async function putInPlace(data: string, name: string): Promise<string> {
  const staging = join(data, recoveryFolder)
  const aside = join(data, name)
  await mkdir(aside, { recursive: true, mode: 0o700 })
  for (const part of dropped) await move(join(data, part), join(aside, part))
  for (const part of replaced) {
    // A part that is no longer staged has been moved into place already.
    if (!existsSync(join(staging, part))) continue
    if (!existsSync(join(aside, part))) await move(join(data, part), join(aside, part))
    await rename(join(staging, part), join(data, part))
  }
  await syncFolder(aside)
  await syncFolder(data)
  // Rename atomically, because a partly deleted staging directory would look like an uncommitted recovery.
  await rename(staging, join(aside, recoveryFolder))
  await syncFolder(data)
  return aside
}

const move = (from: string, to: string) => rename(from, to).catch(whenAbsent)
