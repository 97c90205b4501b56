import { urlOf } from '../../../contract/api/client.ts'
import type { Experiment, Task } from '../../../contract/api/objects.ts'
import { routes } from '../../../contract/api/routes.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import type { Api } from '../../api/client.ts'
import { baseName, type FileSource } from '../../ui/files/source.ts'

/** Returns the outputs of one task for the file browser, or the unsaved files of its attempt `unsaved`. */
export function artifactSource(api: Api, experiment: string, task: string, unsaved?: number): FileSource {
  const params = { experiment }
  const selection = (path: string) => ({ task, ...(path && { path }), ...(unsaved && { unsaved }) })
  return {
    list: (path, page) =>
      api.call('experiments.artifacts', { params, query: { ...selection(path), ...page, list: 'children' } }),
    fileUrl: ({ path, sha256 }) =>
      urlOf(routes['experiments.artifact'], {
        params: { experiment, task, path },
        query: { sha256, unsaved },
      }),
    archiveUrl: (path) => urlOf(routes['experiments.archive'], { params, query: selection(path) }),
    directoryRequest: (path) => ({
      name: baseName(path || experiment),
      directory: { kind: 'outputs', experiment, task, unsaved, path },
    }),
  }
}

/** Returns the glob pattern that matches only this path. */
export const literalPattern = (path: string): string => path.replace(/[*?[{]/g, '\\$&')

/** Returns the name of a task's output, `EXPERIMENT[/TASK][/PATH]`. */
export const outputRef = ({ id, tasks }: Experiment, task: Task, path: string): string =>
  [id, tasks.length > 1 ? taskName(task) : '', path].filter(Boolean).join('/')
