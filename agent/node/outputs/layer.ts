import { cp } from 'node:fs/promises'
import path from 'node:path'
import { message } from '../../../contract/messages/cluster.ts'
import { supportsLevel } from '../../state/rules/upgrade.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { appendNotes } from '../attempt/notes.ts'
import { decodeName } from '../../../contract/trees/path.ts'
import { restoredRoots } from '../attempt/folders.ts'
import type { Layer } from '../attempt/runtime.ts'
import { flush } from '../host/flushes.ts'
import { hasUserFiles } from './output-source.ts'

/** Records where an attempt's container has its files. Throws if the engine does not respond. */
export async function locateLayer(attempt: Attempt, { runtime }: RunnerContext): Promise<void> {
  if (attempt.record.layer || !attempt.found || !hasUserFiles(attempt.workload)) return
  const layer = await runtime.layerOf?.(attempt.found)
  if (layer) await attempt.remember({ layer })
}

/** Like `locateLayer` for an ended attempt, but copies a layer that is not accessible. Lost results fail the attempt. */
export async function obtainLayer(
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  await locateLayer(attempt, context)
  const { runtime, folders, space, cluster } = context
  const { found, record, workload } = attempt
  if (record.layer || !found || !runtime.copyLayer || !hasUserFiles(workload) || !attempt.savesOutputs) return
  const { root, code: codeFolder } = folders.of(found.task, found.attempt)
  const directory = path.join(root, 'layer')
  const { layer, missing, unlisted } = await runtime.copyLayer(found, { directory, space, signal })
  const names = unlisted ? [`any files beside /code (${unlisted})`] : missing.slice(0, 10)
  if (layer)
    await addEarlierResults(layer, codeFolder).catch((error: NodeJS.ErrnoException) =>
      names.push(`some results of the earlier attempt (${error.code})`),
    )
  await appendNotes(
    context,
    found.task,
    found.attempt,
    names.map((name) => `Not saved: ${name}`),
  )
  const [cause] = missing
  const hasSucceeded = record.exit?.exitCode === 0 && !record.exit.failure && !record.violation
  const code = supportsLevel(cluster.state(), 3) ? 'outputs_lost' : 'output_not_kept'
  if (cause && hasSucceeded)
    await attempt.remember({ violation: { code, text: message('unsaved.layer', { cause }) } })
  if (!layer) return
  await flush(directory, signal)
  await attempt.remember({ layer })
}

/** The container never got the results of the earlier attempt. They stay in the outputs unless they were written again. */
async function addEarlierResults({ directory, home }: Layer, codeFolder: string): Promise<void> {
  const earlier = await restoredRoots({ codeFolder })
  const options = { recursive: true, force: false, preserveTimestamps: true, verbatimSymlinks: true }
  // The home comes first, so that its path cannot lead through a restored symlink.
  if (earlier.home && home)
    await cp(earlier.home, path.join(directory, Buffer.from(decodeName(home)).toString()), options)
  if (earlier.parent) await cp(earlier.parent, directory, options)
}
