// A session reports what its upload has deleted or replaced. A client that does not wait for it gets this forecast.
import { hash } from 'node:crypto'
import { z } from 'zod'
import { parseUntrustedJson } from '../../../contract/api/untrusted-json.ts'
import { excludedPath } from '../../../contract/notebooks/workspace.ts'
import { decodeName, encodeName, parentOf } from '../../../contract/trees/path.ts'
import type { ServiceDeps } from '../../api/context.ts'
import type { VolumeRow } from '../../state/volumes/queries.ts'
import { type CodeFiles, codeSearches, openCode } from '../environment/code-files.ts'
import type { SessionRow, WorkspaceNote } from './state.ts'

const maxComparedFiles = 20_000
const maxNamedFiles = 10
const Excluded = z.object({
  paths: z.array(z.string()).default([]),
  withdrawn: z.array(z.string()).default([]),
})

/** Compares a new session's upload with the one before. `before` is its workspace before the start. Never throws. */
export async function forecastOf(
  deps: ServiceDeps,
  { id, owner, spec }: SessionRow,
  before: VolumeRow | undefined,
): Promise<WorkspaceNote[]> {
  const old = before?.status.last_start?.code?.upload
  const next = spec.code?.upload
  const hasFiles = !!before?.status.writers
  if (!hasFiles || !old || !next || old === next) return []
  try {
    const { deleted, replaced, withdrawn } = await codeSearches.run(owner, async () =>
      compare(await openCode(deps, old), await openCode(deps, next)),
    )
    const notes = [...noteOf('will_delete', deleted), ...noteOf('will_replace', replaced)]
    if (notes.length) notes.push({ kind: 'restorable', name: id, detail: '' })
    return [...noteOf('withdrawn', withdrawn), ...notes]
  } catch {
    // The session exists by now, and its own report does not depend on the old upload.
    return []
  }
}

async function compare(old: CodeFiles, next: CodeFiles) {
  const missing = new Map<string, string | undefined>()
  for await (const { path, sha256, target } of old.entries()) {
    if (!/^\.submarine\/|(^|\/)\.git\//.test(path)) missing.set(path.slice(-300), sha256 ?? target)
    if (missing.size >= maxComparedFiles) break
  }
  const replaced: string[] = []
  for await (const { path, sha256, target } of next.entries()) {
    const key = path.slice(-300)
    if (missing.has(key) && missing.get(key) !== (sha256 ?? target)) replaced.push(key)
    missing.delete(key)
  }
  const record = parseUntrustedJson((await next.read(excludedPath)) ?? '{}', maxComparedFiles)
  const excluded = Excluded.parse(record)
  const retained = new Set(excluded.paths.map((path) => encodeName(path)))
  const digests = new Set(excluded.withdrawn)
  const fateOf = (path: string): 'deleted' | 'retained' | 'withdrawn' => {
    if (!path) return 'deleted'
    if (retained.has(path)) return 'retained'
    return digests.size && digests.has(hash('sha256', decodeName(path)))
      ? 'withdrawn'
      : fateOf(parentOf(path))
  }
  const { deleted = [], withdrawn = [] } = Object.groupBy(missing.keys(), fateOf)
  return { deleted, replaced, withdrawn }
}

function noteOf(kind: WorkspaceNote['kind'], paths: readonly string[]): WorkspaceNote[] {
  const detail = paths.length > maxNamedFiles ? String(paths.length - maxNamedFiles) : ''
  return paths.length ? [{ kind, name: paths.slice(0, maxNamedFiles).join(', '), detail }] : []
}
