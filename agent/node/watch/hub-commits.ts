// Online, huggingface_hub asks the hub which commit a branch has. Only the task's cache shows what it then loaded.
import { setTimeout as delay } from 'node:timers/promises'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { cachedCommits, type MountedCommit } from '../host/cache/hub-layout.ts'
import { absent, readJson } from '../host/files.ts'
import { addModelNotes, hubCacheFiles } from '../launch/hub-cache.ts'

const checkEveryMs = 30_000

export async function watchHubCommits(
  attempt: Attempt,
  context: RunnerContext,
  signal: AbortSignal,
): Promise<void> {
  while (attempt.record.modelNotes) {
    await delay(checkEveryMs, undefined, { signal })
    await noteHubCommits(attempt, context)
  }
}

/** Tells the user if a task has loaded another commit, or other weights, than it mounts. Never throws. */
export async function noteHubCommits(attempt: Attempt, context: RunnerContext): Promise<void> {
  const { task, record } = attempt
  if (!record.modelNotes) return
  const { root, list } = hubCacheFiles(context.folders.of(task.id, task.attempt).own)
  try {
    const all = ((await readJson(list)) ?? []) as MountedCommit[]
    // One note of each kind for a model, because a task can create any number of snapshots.
    const notes = new Map<string, Message>()
    const add = (note: Message) => {
      const key = JSON.stringify([note.key, note.args?.['model']])
      if (!notes.has(key)) notes.set(key, note)
    }
    record.modelNotes.forEach(add)
    for (const name of new Set(all.flatMap(({ names }) => names))) {
      const named = all.filter(({ names }) => names.includes(name))
      const model = named[0]?.model ?? ''
      const blobs = new Set(named.flatMap(({ files }) => files.map(({ sha256 }) => sha256)))
      for (const [commit, file] of (await cachedCommits(root, name, blobs).catch(absent)) ?? [])
        if (file) add(message('hub.other_weights', { model, name, commit, file: file.slice(-200) }))
        else if (!named.some((one) => one.commit === commit))
          add(message('hub.other_commit', { model, name, commit }))
    }
    await addModelNotes(attempt, context, [...notes.values()])
  } catch (error) {
    context.log.warn({ err: error, task: task.id }, "failed to report the commits in a task's hub cache")
  }
}
