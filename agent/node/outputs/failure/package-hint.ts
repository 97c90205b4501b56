import path from 'node:path'
import { commitTime } from '../../../../contract/kernels/as-of.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext } from '../../attempt/context.ts'
import { readRecord } from '../../inputs/git/repository.ts'
import { codeFiles } from './code-files.ts'
import { type CodeTimes, type PackageFailure, withAsOfHint } from './old-code.ts'

/** Returns the hint of a failed task or package build, with advice on choosing other packages if that may help. */
export async function withPackageHint(
  { task, workload, record }: Attempt,
  { cluster, folders, log }: RunnerContext,
  failure: Pick<PackageFailure, 'error' | 'hint' | 'isOwnError'> & { readonly traced?: readonly string[] },
  signal: AbortSignal,
): Promise<Message | undefined> {
  const state = cluster.state()
  const { code, roles } = workload.spec
  const isBuild = !!workload.build
  const id = roles[task.role]?.kernels?.find(({ name }) => name === 'project')?.build
  const env = (isBuild ? workload : state.workloads.get(id ?? ''))?.spec.roles['build']?.env
  const file = env && (env['KERNEL_FILE'] ?? '')
  const isOutOfMemory = !!record.oomKilled || !!record.exit?.oomKilled
  if (!code || (isBuild && !file) || isOutOfMemory || task.runtime === 'process') return failure.hint
  const directory = folders.of(task.id, task.attempt).code
  const isConda = isBuild && env?.['KERNEL_CONDA'] && /(?<!\.lock)\.ya?ml$/.test(file ?? '')
  const times = () => codeTimes(directory, failure.traced ?? [], signal)
  try {
    const other = isConda && (await pipFile(directory, code.directory ?? '', signal))
    if (other) return failure.hint ?? message('hint.without_conda', { file: other })
    return await withAsOfHint({
      ...failure,
      isBuild,
      file,
      asOf: env?.['KERNEL_AS_OF'],
      now: Date.now(),
      times,
    })
  } catch (err) {
    log.warn({ err, task: task.id }, "failed to find the date of a failed task's code")
    return failure.hint
  }
}

/** Following a symlink would tell the user whether a path exists on the host. */
async function pipFile(directory: string, project: string, signal: AbortSignal): Promise<string | undefined> {
  const names = ['requirements.txt', 'setup.py', 'pyproject.toml']
  const { named } = await codeFiles(directory, new Set(names), signal)
  return names.find((name) => named.includes(path.join(project, name)))
}

/** Code from `--git` or from a client before 0.4 has only the time of its last commit. `traced` are a traceback's files. */
export async function codeTimes(
  directory: string,
  traced: readonly string[],
  signal: AbortSignal,
): Promise<CodeTimes> {
  const { commit, times, files } = await readRecord(directory)
  const last = commitTime(commit)
  const commits = times?.map((seconds) => seconds * 1000) ?? (last ? [Date.parse(last)] : [])
  const { python, modified } = await codeFiles(directory, new Set(), signal)
  const isTraced = (file = '') => traced.includes(file)
  const ofTraceback = {
    commits: commits.filter((_, at) => files?.[at]?.some(isTraced)),
    files: modified.filter((_, at) => isTraced(python[at])),
  }
  return { commits, files: modified, traced: ofTraceback }
}
