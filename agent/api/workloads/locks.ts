// Reads the exact packages of a job: from its builds, or else from the lock that its tasks have saved.
import { text } from 'node:stream/consumers'
import { lockFile } from '../../../contract/kernels/kernel.ts'
import { kernelTreeOf } from '../../state/images/kernels.ts'
import type { State, StoredOutput, WorkloadRow } from '../../state/state.ts'
import { withFiles } from '../../state/tasks/attempts.ts'
import { TreeView } from '../../store/trees/view.ts'
import type { ServiceDeps } from '../context.ts'
import { startedTasks } from './rerun/earlier-job.ts'

type Deps = Pick<ServiceDeps, 'cluster' | 'blobs'>

/** A build's code can write its lock, so only this much of it is read. */
const lockBytes = 256 * 1024

async function lockIn({ blobs }: Deps, tree: StoredOutput | null | undefined): Promise<string> {
  const view = tree?.files ? await TreeView.ofOutputs(blobs, tree) : undefined
  const entry = await view?.find(lockFile)
  if (!view || entry?.type !== 'file' || entry.bytes === 0) return ''
  return text(view.content.read(entry, { start: 0, end: Math.min(entry.bytes, lockBytes) - 1 }))
}

/** Returns "" unless the build has succeeded and still exists. */
export const lockOfBuild = (deps: Deps, build: string): Promise<string> =>
  lockIn(deps, kernelTreeOf(deps.cluster.state(), build))

/** Returns the lock of each of a role's builds by its kernel's name, lowest first. A lock that is gone is "". */
export async function locksOf(
  deps: Deps,
  { row, state }: { row: WorkloadRow; state: State },
  role: string,
): Promise<Map<string, string>> {
  const locks = new Map<string, string>()
  for (const { name, build } of row.spec.roles[role]?.kernels ?? [])
    if (build) locks.set(name, await lockOfBuild(deps, build))
  for (const task of startedTasks(state, row).filter((one) => one.role === role)) {
    if (locks.values().every(Boolean)) break
    // submarine-bootstrap.sh writes the top kernel's lock, and then those below it as comments.
    for (const part of (await lockIn(deps, withFiles(task).artifacts)).split(/^(?=# name: )/m)) {
      const lock = part.startsWith('# ') ? part.replaceAll(/^# /gm, '') : part
      const name = /^name: (.*)/.exec(lock)?.[1] ?? ''
      if (locks.get(name) === '') locks.set(name, lock)
    }
  }
  return locks
}

/** Returns the locks of a role in the format that its tasks save, or null if one is gone. */
export function joinLocks(locks: ReadonlyMap<string, string>): string | null {
  const [top = '', ...below] = [...locks.values()].reverse()
  return locks.values().every(Boolean) ? top + below.join('').replaceAll(/^(?=.)/gm, '# ') : null
}
