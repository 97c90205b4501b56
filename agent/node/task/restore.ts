import { createWriteStream } from 'node:fs'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { pipeline } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { z } from 'zod'
import { ArtifactPath, Sha256 } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { StoredOutput, TaskRow } from '../../state/state.ts'
import { continuedFrom } from '../../state/rules/attempts.ts'
import { diskProblem } from '../../store/disk.ts'
import { StartFailure } from '../runtime.ts'
import { type CodeSource, isDiskLow, noRoom } from './prepare.ts'

const Line = z.object({ path: ArtifactPath, sha256: Sha256 })

/**
 * Restores the previous attempt's files, such as checkpoints, to /output. Throws StartFailure if they cannot be
 * fetched.
 */
export async function restoreOutput(
  task: TaskRow,
  folder: string,
  { blobs, space, patienceMs = 120_000, retryMs = 2000 }: Omit<CodeSource, 'cluster'>,
  signal: AbortSignal,
): Promise<void> {
  const before = continuedFrom(task.past)
  const kept = before?.artifacts
  if (!before || !kept?.files) return
  // Many gigabytes take as long as they take: only standing still counts, and no file comes twice.
  const brought = new Set<string>()
  for (let [had, since] = [0, performance.now()]; ;) {
    try {
      return await fetchAll(kept, folder, { blobs, space, brought }, signal)
    } catch (cause) {
      signal.throwIfAborted()
      const error = diskProblem(cause)
      if (isDiskLow(error)) throw noRoom(before.attempt, error)
      if (brought.size > had) [had, since] = [brought.size, performance.now()]
      if (performance.now() - since > patienceMs)
        throw new StartFailure(
          'output_missing',
          message('start.output_missing', { attempt: before.attempt, cause: (error as Error).message }),
          error,
        )
    }
    await delay(retryMs, undefined, { signal })
  }
}

async function fetchAll(
  { sha256, holders }: StoredOutput,
  folder: string,
  { blobs, space, brought }: Pick<CodeSource, 'blobs' | 'space'> & { readonly brought: Set<string> },
  signal: AbortSignal,
): Promise<void> {
  const { body } = await blobs.open(sha256, holders)
  for await (const text of createInterface({ input: body, crlfDelay: Infinity })) {
    signal.throwIfAborted()
    const line = Line.parse(JSON.parse(text))
    if (brought.has(line.path)) continue
    const file = path.join(folder, line.path)
    await mkdir(path.dirname(file), { recursive: true })
    const { body: content } = await blobs.open(line.sha256, holders)
    await pipeline(content, whileRoom(space), createWriteStream(file), { signal })
    brought.add(line.path)
  }
}

/** Passes on what it reads until the disk has reached its floor. */
const whileRoom = (space: CodeSource['space']) =>
  async function* (chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      space.check()
      yield chunk
    }
  }
