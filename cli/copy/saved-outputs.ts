import path from 'node:path'
import type { Client } from '../../contract/api/client.ts'
import type { Experiment } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { encodeName, parentOf } from '../../contract/trees/path.ts'
import { taskName } from '../../contract/workload/tasks.ts'
import type { Connection } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'
import { downloadOutputs } from '../transfer/download.ts'
import { unsavedAttempts } from '../transfer/list-outputs.ts'

const mostLinks = 8

/** A path as a task saw it. Without `task`, which is an ID, all tasks are meant. */
export interface SavedSource {
  readonly experiment: Experiment
  readonly task: string | undefined
  readonly path: string
}

/** Downloads a file or directory of the saved outputs to exactly `destination`. Throws ProblemError `not_found`. */
export async function copySavedOutputs(
  terminal: Terminal,
  connection: Connection,
  source: SavedSource,
  destination: string,
): Promise<void> {
  const { experiment, task } = source
  const found = await resolve(connection.client, source)
  if (!found)
    throw new ProblemError(
      'not_found',
      `${source.path} not found in the saved outputs of ${experiment.id}.`,
      {
        hint: `Files in system directories, such as /tmp, are not saved. See \`submarine experiment files ${experiment.id}\`. For an earlier run with the same name, use its ID from \`submarine ps -a\`.`,
      },
    )
  await downloadOutputs(terminal, connection, {
    experiment: experiment.id,
    task,
    taskNames: new Map(experiment.tasks.map((one) => [one.id, taskName(one)])),
    unsaved: unsavedAttempts(experiment, task),
    path: found.path,
    destination: found.isFile ? path.dirname(destination) : destination,
    saveAs: found.isFile ? encodeName(path.basename(destination)) : '',
  })
}

/** Returns the name that a task's path has in its outputs, or undefined if it cannot have one. */
function outputPath(at: string): string | undefined {
  const whole = path.posix.join(/^~?\//.test(at) ? '/' : '/code', at, '.')
  // The suffix selects the directory, also if no other one has the same name.
  const [, home, top, rest] =
    /^\/(?!(?:output|code)(?:\/|$))(~\/|root\/|home\/[^/]+\/)?([^/]+)(.*?)\/?$/s.exec(whole) ?? []
  if (top) return `${top}~${home ? 'home' : 'parent'}${rest}`
  return /^\/(?:(?:output|code)(?:\/|$)|$)(.*?)\/?$/s.exec(whole)?.[1]
}

/** Finds a path in the outputs, following symlinks as the task would. */
async function resolve(client: Client, { experiment, task, path: given }: SavedSource) {
  const firstAt = async (at: string) => {
    const query = { list: 'all', page_size: 1, task, path: at || undefined } as const
    const params = { experiment: experiment.id }
    for (const source of [{}, ...unsavedAttempts(experiment, task)]) {
      const [first] = (await client.call('experiments.artifacts', { params, query: { ...query, ...source } }))
        .items
      if (first) return first
    }
    return undefined
  }
  let wanted = outputPath(encodeName(given))
  for (let links = 0; wanted !== undefined && links <= mostLinks; links++) {
    let at = wanted
    let entry = await firstAt(at)
    while (!entry && parentOf(at)) entry = await firstAt((at = parentOf(at)))
    const target = entry?.path === at ? entry.target : undefined
    if (target === undefined)
      return entry && at === wanted
        ? { path: at, isFile: entry.path === at && entry.type === 'file' }
        : undefined
    wanted = outputPath(
      path.posix.join(target.startsWith('/') ? '/' : parentOf(at), target, wanted.slice(at.length)),
    )
  }
  return undefined
}
