import { formatBytes } from '../../../contract/index.ts'
import { nameOf } from '../../../contract/trees/path.ts'
import { type Found as Walked, listTree } from '../../store/trees/walk.ts'
import { timeLimited } from '../../time/time-limit.ts'
import { personFiles } from '../docker/task-user.ts'
import type { Attempt } from './attempt.ts'
import type { RunnerContext } from './context.ts'

/** Programs leave many small files behind that nobody misses. */
const smallestBytes = 64 * 1024
const searchMs = 2000
/** Installed packages, and the temporary directories of Python, PyTorch and Java. */
const expected = /^(bin|etc|lib\w*|opt|run|sbin|usr|var|tmp\/(tmp|pip-|torch|triton|hsperfdata)[^/]*)$/

const skip = ({ entry: { path } }: Walked) =>
  expected.test(path) || /^\.|^(__pycache__|site-packages)$/.test(nameOf(path))

/** Returns a note about results that an ended attempt wrote to its temporary home or elsewhere in its container. */
export async function unsavedNotes(
  { task, found, record }: Attempt,
  { runtime, folders }: RunnerContext,
  signal: AbortSignal,
): Promise<string[]> {
  if (!found || record.startedAt === null) return []
  const places = {
    '/': await runtime.layerOf?.(found).catch(() => undefined),
    '~/': personFiles(folders.of(task.id, task.attempt).own).home,
  }
  let [count, largest] = [0, { path: '', bytes: 0 }]
  for (const [prefix, directory] of Object.entries(places))
    try {
      if (!directory) continue
      for await (const { path, bytes } of listTree(directory, {
        skip,
        signal: timeLimited(signal, searchMs),
      })) {
        if (bytes >= smallestBytes) count++
        if (bytes > largest.bytes) largest = { path: prefix + path.slice(0, 200), bytes }
      }
    } catch {
      // The note is a courtesy, and names what was found so far.
    }
  if (!count) return []
  const files = `${largest.path} (${formatBytes(largest.bytes)})${count > 1 ? ` and ${count - 1} more` : ''}`
  return [`Not saved: ${files}. Only files below /code and /output are saved.`]
}
