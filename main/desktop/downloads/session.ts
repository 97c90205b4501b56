import { randomUUID } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { copyFile, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import type { DownloadItem } from 'electron'
import type { Downloads } from './downloads.ts'
import type { Save } from './file.ts'

/**
 * Gives a download of a session's window the dialog, the progress and the failure report of the console's own. Chromium
 * fetches it into `scratch`, because only the window has its cookie or its blob. Call this within `will-download`.
 */
export async function saveFromSession(
  item: DownloadItem,
  downloads: Downloads,
  scratch: string,
): Promise<void> {
  const file = path.join(scratch, randomUUID())
  mkdirSync(scratch, { recursive: true, mode: 0o700 })
  item.setSavePath(file)
  let isDone = false
  // Electron destroys an item that is done, and then throws on each call.
  const cancel = () => isDone || item.cancel()
  item.once('done', () => (isDone = true))
  const ended = new Promise<string>((resolve) => {
    item.once('done', (_event, state) => resolve(state))
    item.on('updated', (_event, state) => state === 'interrupted' && resolve(state))
  })
  const save: Save = async (target, { signal, onProgress }) => {
    item.on('updated', () => onProgress(item.getReceivedBytes(), item.getTotalBytes() || -1))
    signal.addEventListener('abort', cancel)
    if ((await ended) !== 'completed')
      throw new Error('The connection to the session was lost. Download the file again.')
    // The target can be on another disk.
    await rename(file, target).catch(() => copyFile(file, target))
  }
  await downloads.start({ name: item.getFilename(), save })
  cancel()
  await rm(file, { force: true })
}
