import { formatBytes } from '../../../contract/index.ts'
import { nameOf } from '../../../contract/trees/path.ts'
import type { Location } from '../../store/trees/directory.ts'
import { type Found, listTree } from '../../store/trees/walk.ts'
import { timeLimited } from '../../time/time-limit.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { isSavedPath } from '../attempt/output-rules.ts'
import { hasUserFiles, outputSource } from './output-source.ts'
import { personFiles } from '../environment/task-user.ts'

/** Programs leave many small hidden and temporary files that nobody misses. */
const minHiddenBytes = 64 * 1024
const searchMs = 2000
/** The operating system, and the temporary directories of Python, PyTorch, Java and the cluster's own tools. */
const expected =
  /^\/(bin|dev|etc|lib\w*|run|sbin|usr\/(?!src$)[^/]+|var\/(?!tmp$)[^/]+|tmp\/(pip-|uv-|torch(inductor|elastic|_extensions)|triton|hsperfdata|submarine)[^/]*)$/
const toolName = /^(__pycache__|site-packages|\.(cache|local|conda|nv|triton|npm|ipython))$/

/** Returns a note about the files of an ended attempt that are dropped on purpose, such as those in /tmp. */
export async function droppedNotes(
  { task, workload, record }: Attempt,
  { folders }: RunnerContext,
  signal: AbortSignal,
): Promise<string[]> {
  if (record.startedAt === null || !hasUserFiles(workload)) return []
  const { layer } = record
  const home = outputSource(workload, record, folders.of(task.id, task.attempt)).roots.get('home')
  const volumes = Object.entries(layer?.volumes ?? {}).map(([at, base]) => [`/${at}`, { base }] as const)
  // The paths of this walk are those that the task saw.
  const roots = new Map<string, Location>(volumes)
  if (home) roots.set('~', home)
  if (layer) roots.set('', { base: layer.directory })
  if (layer?.home) roots.set('/home/$USER', { base: personFiles(folders.of(task.id, task.attempt).own).home })
  for (const path of layer?.caches?.slice(0, 100) ?? [])
    roots.set(`/${path}`, { base: layer?.directory ?? '', path })
  const skip = ({ entry: { path, type, bytes } }: Found) => {
    if (roots.has(path)) return false
    if (toolName.test(nameOf(path))) return true
    if (type === 'file' && bytes < minHiddenBytes && /\/\.|^\/tmp\/tmp/.test(path)) return true
    if (path.startsWith('~')) return !path.startsWith('~/.')
    const isSaved = path.slice(1) === layer?.home || (path.lastIndexOf('/') === 0 && isSavedPath(path))
    return isSaved || expected.test(path)
  }
  let count = 0
  let largest = { path: '', bytes: 0 }
  try {
    for await (const entry of listTree(roots, { skip, signal: timeLimited(signal, searchMs) })) {
      if (entry.bytes) count++
      if (entry.bytes > largest.bytes) largest = entry
    }
  } catch {
    // The note names what was found so far.
  }
  if (!count) return []
  const files = `${largest.path.slice(0, 200)} (${formatBytes(largest.bytes)})${count > 1 ? ` and ${count - 1} more` : ''}`
  return [`Not saved: ${files}. To save such files, write them below /code or /output.`]
}
