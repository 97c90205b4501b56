import type { Client } from '../../contract/api/client.ts'
import type { Artifact, Experiment } from '../../contract/api/objects.ts'
import { failedWith } from '../../contract/api/problem.ts'

export interface OutputQuery {
  /** The experiment's ID. */
  readonly experiment: string
  /** A task's ID. Default: all tasks. */
  readonly task?: string | undefined
  /** A file or directory of the outputs. Default: all outputs. */
  readonly path?: string | undefined
  /** The attempts whose unsaved files are included. They replace the stored versions. */
  readonly unsaved?: readonly { readonly task: string; readonly unsaved: number }[]
  readonly onlyUnsaved?: boolean | undefined
}

/** Selects the unsaved files that belong to the current outputs, or with `all`, also those of replaced attempts. */
export const unsavedAttempts = ({ tasks }: Experiment, task: string | undefined, all = false) =>
  tasks
    .filter(({ id }) => id === (task ?? id))
    .flatMap(({ id, unsaved = [] }) =>
      unsaved.filter(({ savable }) => savable || all).map(({ attempt }) => ({ task: id, unsaved: attempt })),
    )

/** Lists stored and unsaved outputs. If some unsaved ones cannot be read, `error` says why, and the rest is listed. */
export async function listOutputs(
  client: Client,
  { experiment, task, path, unsaved = [], onlyUnsaved }: OutputQuery,
  {
    list,
    signal,
    onCount,
  }: { list: 'all' | 'files'; signal?: AbortSignal; onCount?: (count: number) => void },
): Promise<{ items: Artifact[]; error?: Error }> {
  const items = new Map<string, Artifact>()
  const add = async (source: { task: string | undefined; unsaved?: number }) => {
    for (let page_token: string | undefined, more = true; more; more = page_token !== undefined) {
      const query = { list, page_size: 1000, page_token, path: path || undefined, ...source }
      const page = await client.call('experiments.artifacts', {
        params: { experiment },
        query,
        ...(signal && { signal }),
      })
      for (const item of page.items)
        items.set(`${item.task}/${onlyUnsaved ? item.attempt : ''}/${item.path}`, item)
      page_token = page.next_page_token ?? undefined
      onCount?.(items.size)
    }
  }
  if (!onlyUnsaved) await add({ task })
  let error: Error | undefined
  for (const source of unsaved)
    // The node needs about a minute for each million files, and the client repeats each request for 15 seconds.
    for (let tries = 1; ; tries++)
      try {
        await add(source)
        break
      } catch (cause) {
        if (failedWith(cause, 'busy') && tries < 12) continue
        if (!failedWith(cause, 'forbidden', 'node_unreachable', 'busy')) throw cause
        error = cause
        break
      }
  return { items: [...items.values()], ...(error && { error }) }
}
