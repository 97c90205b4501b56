import { earlierFilesTarget, workspaceTarget } from '../../../contract/notebooks/workspace.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { Launch } from '../attempt/runtime.ts'
import { earlierChanges } from './earlier-changes.ts'

const uploadTarget = '/run/submarine/upload'
const mountsTarget = '/run/submarine/mounts'

/**
 * If a volume is at /code, mounts the code and everything below /code beside it, because root must not write to a
 * directory that tasks can change. container/notebooks/workspace_setup.py merges and links them, as the user.
 */
export async function withWorkspace(
  launch: Launch,
  attempt: Attempt,
  context: RunnerContext,
): Promise<Launch> {
  if (!launch.binds?.some(({ target }) => target === workspaceTarget)) return launch
  const {
    workload: { spec },
    task,
  } = attempt
  const links: [path: string, target: string][] = []
  const binds = launch.binds.map((bind) => {
    if (!bind.target.startsWith(`${workspaceTarget}/`)) return bind
    const inside = bind.target.slice(workspaceTarget.length + 1)
    links.push([inside, `${mountsTarget}/${inside}`])
    return { ...bind, target: `${mountsTarget}/${inside}` }
  })
  // The build of a project adds files to its code, and a mount point can replace one.
  const build = spec.roles[task.role]?.kernels?.find(({ files }) => files)?.build ?? ''
  const setup = {
    upload: uploadTarget,
    version: spec.code ? [spec.code.upload, build, ...links.map(([inside]) => inside)].join(' ') : null,
    directory: spec.code?.directory ?? '',
    earlier: earlierFilesTarget,
    changes: await earlierChanges(attempt, context).catch((err: unknown) => {
      // The merge then retains both versions of a file, and tells the user.
      context.log.warn({ err, task: task.id }, 'cannot read the changes of the earlier session')
      return []
    }),
    links,
  }
  return {
    ...launch,
    binds: [...binds, { source: launch.codeFolder, target: uploadTarget, readOnly: true }],
    env: { ...launch.env, SUBMARINE_WORKSPACE: JSON.stringify(setup) },
  }
}
