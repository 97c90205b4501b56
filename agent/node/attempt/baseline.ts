import { createReadStream, createWriteStream } from 'node:fs'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { TreeEntry } from '../../../contract/index.ts'
import { parseManifest } from '../../store/trees/manifest.ts'
import { listTree } from '../../store/trees/walk.ts'
import type { AttemptFolder } from './folders.ts'

/** Returns the file that holds the baseline. */
export const baselineOf = ({ root }: Pick<AttemptFolder, 'root'>): string => path.join(root, 'baseline.jsonl')

/** Lists the uploaded code and the outputs of other ranks as they are now. Only the differences from this list are saved later. */
export async function writeBaseline(directory: AttemptFolder, signal: AbortSignal): Promise<void> {
  const skip = ({ entry }: { entry: TreeEntry }) => !/^(code|output|home|parent)(\/|$)/.test(entry.path)
  const lines = async function* () {
    let text = ''
    for await (const entry of listTree(directory.root, { skip, signal })) {
      text += `${JSON.stringify(entry)}\n`
      if (text.length < 64 * 1024) continue
      yield text
      text = ''
    }
    yield text
  }
  await pipeline(lines, createWriteStream(baselineOf(directory), { mode: 0o600 }))
}

/** A power cut can truncate the list. More files then count as new, which loses nothing. */
export async function* readBaseline(directory: Pick<AttemptFolder, 'root'>): AsyncGenerator<TreeEntry> {
  try {
    yield* parseManifest(createReadStream(baselineOf(directory)))
  } catch {
    return
  }
}
