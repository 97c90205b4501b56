import { Readable } from 'node:stream'
import { isProjector } from '../../../../contract/hub/projectors.ts'
import { selectFiles } from '../../../../contract/hub/selection.ts'
import { type Actor, ProblemError, type TreeEntry } from '../../../../contract/index.ts'
import { type HubImport, parseHubSource } from '../../../../contract/serving/hub.ts'
import { partsOf } from '../../../../contract/trees/entry.ts'
import { encodeName } from '../../../../contract/trees/path.ts'
import { placeManifest, type Writer } from '../../../api/blobs.ts'
import type { ServiceDeps } from '../../../api/context.ts'
import type { VersionContent } from '../../../state/resources/models.ts'
import type { MirrorService } from '../../mirror/service.ts'
import { storageOf } from '../register.ts'
import { checkFileCount, manifestWithDirectories } from './download.ts'

const presetHint =
  'For the packages of the runtime, add `--preset transformers`, or `--preset transformers-gpu`.'

/**
 * Returns the files of an hf:// source from the offline mirror. No content is copied. If the mirror lacks a file, it
 * records the miss and throws ProblemError `not_found`.
 */
export async function contentFromMirror(
  deps: ServiceDeps & Writer,
  mirror: MirrorService,
  actor: Actor,
  { source: text, endpoint }: HubImport,
): Promise<VersionContent> {
  const { repository, revision, pattern } = parseHubSource(text)
  const content = await mirror.content(actor, 'model:create')
  async function missing() {
    const { message, hint } = await mirror.missing(actor, `The model ${text}`, { type: 'hub', name: text })
    // Otherwise the user would carry the model, and only then learn that its runtime is missing too.
    const lacksRuntime =
      endpoint && !/gguf/i.test(text) && !content.packageFiles('pip', 'sentence-transformers').length
    return new ProblemError('not_found', message, { hint: lacksRuntime ? `${hint} ${presetHint}` : hint })
  }
  const snapshot = content.snapshot('model', repository, revision)
  if (!snapshot) throw await missing()
  // An old import can lack the model's projector, or have another one.
  const omitted = snapshot.omitted?.filter((path) => !isProjector(path) || path === pattern) ?? []
  const all = [...snapshot.files.keys(), ...omitted].map((path) => ({ path }))
  const { files, prefix } = selectFiles(all, repository, pattern)
  checkFileCount(files)
  const entries: TreeEntry[] = []
  for (const { path } of files) {
    const { entry } = snapshot.files.get(path) ?? {}
    if (!entry) throw await missing()
    entries.push({ ...entry, path: encodeName(path.slice(prefix.length)), mode: 0o644 })
  }
  const { sha256, bytes } = await deps.lease.put(Readable.from([manifestWithDirectories(entries)]))
  const { holders: nodes, stored } = storageOf(
    deps.cluster,
    new Set(entries.flatMap(partsOf).map(([blob]) => blob)),
  )
  const holders = await placeManifest(deps, { sha256, bytes }, nodes)
  // The uploads of a registered model expire, while its tree retains their blobs.
  const size = entries.reduce((sum, entry) => sum + entry.bytes, 0)
  const { name, commit } = snapshot
  return {
    tree: { sha256, holders, stored: Math.max(stored, size) + bytes },
    source: { kind: 'hub', repository: name, commit, path: pattern || null, from_mirror: true },
    hub: { names: [repository, ...snapshot.aliases.slice(0, 3)], prefix },
    is_ungated: content.snapshots('model', repository).every((one) => !one.private && !one.mayBeGated),
  }
}
