import { buffer } from 'node:stream/consumers'
import { maxScriptBytes } from '../../../../contract/job-script/command.ts'
import { pathInCode } from '../../../../contract/kernels/project-files.ts'
import { isUnreadable, readTar } from '../../../store/tar.ts'
import { TreeView } from '../../../store/trees/view.ts'
import { timeSlices } from '../../../time/time-slices.ts'
import { UserSlots } from '../../access/user-slots.ts'
import type { ServiceDeps } from '../../context.ts'

export interface Script {
  readonly text: string
  readonly mode?: number | undefined
}

/** A tar file has no index, so its search ends after this many bytes. An entry counts as at least `entryBytes`. */
const maxArchiveBytes = 1024 ** 3
const entryBytes = 8192
const searches = new UserSlots(2, 'submissions whose archive is being searched', 4094)

/** Returns the start of each of these files that an upload has. Throws ProblemError `node_unreachable`. */
export async function readScripts(
  { cluster, blobs }: ServiceDeps,
  owner: string,
  sha256: string,
  paths: readonly string[],
): Promise<Map<string, Script>> {
  const { holders = [], tree } = cluster.state().blobs.get(sha256) ?? {}
  const scripts = new Map<string, Script>()
  if (!paths.length) return scripts
  if (!tree)
    return searches.run(owner, async () => searchArchive((await blobs.open(sha256, holders)).body, paths))
  const view = await TreeView.open(blobs, { sha256, holders })
  for (const path of paths) {
    const entry = await view.find(path)
    if (entry?.type !== 'file') continue
    const start = await buffer(
      view.content.read(entry, { start: 0, end: Math.min(entry.bytes, maxScriptBytes) - 1 }),
    )
    scripts.set(path, { text: start.toString(), mode: entry.mode })
  }
  return scripts
}

async function searchArchive(body: Parameters<typeof readTar>[0], paths: readonly string[]) {
  const scripts = new Map<string, Script>()
  const pause = timeSlices()
  let budget = maxArchiveBytes
  try {
    await readTar(body, async (entry, content) => {
      if ((budget -= entryBytes + entry.path.length + entry.size) < 0)
        throw new RangeError('the archive is too large')
      const path = pathInCode('', entry.path.slice(0, 4096)) ?? ''
      const isWanted = entry.type === 'File' && paths.includes(path)
      let text = ''
      for await (const chunk of content)
        if (isWanted && text.length < maxScriptBytes) text += chunk.toString()
      if (isWanted) scripts.set(path, { text: text.slice(0, maxScriptBytes), mode: entry.mode })
      await pause()
    })
  } catch (error) {
    // The node that unpacks a broken archive explains what is wrong with it.
    if (budget >= 0 && !isUnreadable(error)) throw error
  } finally {
    body.destroy()
  }
  return scripts
}
