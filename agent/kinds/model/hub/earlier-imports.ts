// Finds the files of an import among the versions of all users. The caller checks the user's access on the hub.
import { type HubFile, sha256Of } from '../../../../contract/hub/repository.ts'
import type { ServiceDeps } from '../../../api/context.ts'
import { hubNamesOf, type HubVersion, isFromHub } from '../../../state/resources/hub-models.ts'
import { allModels } from '../../../state/resources/models.ts'
import type { State, StoredTree } from '../../../state/state.ts'
import { listFiles, readStored, type StoredFile } from '../../mirror/catalog.ts'
import type { Download } from './download.ts'

const maxTrees = 20

/** Returns the imports of a repository, newest first. Those from the mirror were not checked against the hub. */
export function importsOf(state: State, names: readonly string[]): HubVersion[] {
  const wanted = new Set(names.map((name) => name.toLowerCase()))
  return allModels(state)
    .flatMap(({ status }) => status.versions.filter(isFromHub))
    .filter(
      (one) => !one.source.from_mirror && hubNamesOf(one).some((name) => wanted.has(name.toLowerCase())),
    )
    .sort((a, b) => b.created_at.localeCompare(a.created_at))
}

/** Returns a reader that takes a large file from an earlier import if it can, so that a new README costs no weights. */
export async function preferringStored(
  { blobs }: Pick<ServiceDeps, 'blobs'>,
  earlier: readonly HubVersion[],
  fromHub: Download['readFrom'],
): Promise<Download['readFrom']> {
  const trees = new Map<string, StoredTree>(earlier.map(({ tree }) => [tree.sha256, tree]))
  const stored = new Map<string | undefined, StoredFile>()
  // A version can outlive its files, and the hub has them too.
  for (const listed of await Promise.allSettled(
    trees
      .values()
      .take(maxTrees)
      .map((tree) => listFiles(blobs, tree)),
  ))
    if (listed.status === 'fulfilled')
      for (const file of listed.value.files.values()) stored.set(file.entry.sha256, file)
  return async function* (file: HubFile, start: number) {
    const copy = stored.get(sha256Of(file))
    if (copy?.entry.bytes !== file.size) {
      yield* fromHub(file, start)
      return
    }
    let at = start
    try {
      for await (const chunk of readStored(blobs, copy, { start, end: file.size - 1 })) {
        at += chunk.length
        yield chunk
      }
    } catch {
      yield* fromHub(file, at)
    }
  }
}
