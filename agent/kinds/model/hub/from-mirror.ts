import { Readable } from 'node:stream'
import { selectFiles } from '../../../../contract/hub/selection.ts'
import type { Actor, TreeEntry } from '../../../../contract/index.ts'
import { parseHubSource } from '../../../../contract/serving/hub.ts'
import { partsOf } from '../../../../contract/trees/entry.ts'
import { encodeName } from '../../../../contract/trees/path.ts'
import { copied } from '../../../api/blobs.ts'
import type { ServiceDeps } from '../../../api/context.ts'
import type { VersionContent } from '../../../state/models.ts'
import type { MirrorService } from '../../mirror/service.ts'
import { storageOf } from '../register.ts'
import { manifestWithDirectories } from './download.ts'

/**
 * Returns the files of an hf:// source from the offline mirror. No content is copied. If the mirror lacks a file, it
 * records the miss and throws ProblemError `not_found`.
 */
export async function contentFromMirror(
  deps: ServiceDeps,
  mirror: MirrorService,
  actor: Actor,
  text: string,
): Promise<VersionContent> {
  const { repository, revision, pattern } = parseHubSource(text)
  const missing = () => mirror.missing(actor, `The model ${text}`, { type: 'hub', name: text })
  const snapshot = (await mirror.content(actor, 'model:create')).snapshot('model', repository, revision)
  if (!snapshot) throw await missing()
  const all = [...snapshot.files.keys(), ...(snapshot.omitted ?? [])].map((path) => ({ path }))
  const { files, prefix } = selectFiles(all, repository, pattern)
  const entries: TreeEntry[] = []
  for (const { path } of files) {
    const { entry } = snapshot.files.get(path) ?? {}
    if (!entry) throw await missing()
    entries.push({ ...entry, path: encodeName(path.slice(prefix.length)), mode: 0o644 })
  }
  const { sha256, bytes } = await deps.blobs.put(Readable.from([manifestWithDirectories(entries)]))
  const { holders, stored } = storageOf(deps.cluster, new Set(entries.flatMap(partsOf).map(([blob]) => blob)))
  await copied(deps, sha256, bytes)
  await deps.blobs.copyTo?.(sha256, holders)
  // The uploads of a registered model expire, while its tree retains their blobs.
  const size = entries.reduce((sum, entry) => sum + entry.bytes, 0)
  const { name, commit } = snapshot
  return {
    tree: { sha256, holders, stored: Math.max(stored, size) + bytes },
    source: { kind: 'hub', repository: name, commit, path: pattern || null, from_mirror: true },
  }
}
