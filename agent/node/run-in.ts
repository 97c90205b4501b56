import { ProblemError } from '../../contract/index.ts'
import type { ExecRequest, Execution, Runtime } from './runtime.ts'

/** Runs one more command in an attempt that runs on this host. */
export async function runIn(
  runtimes: readonly Runtime[],
  where: { readonly task: string; readonly attempt: number },
  request: ExecRequest,
): Promise<Execution> {
  for (const runtime of runtimes) {
    if (!runtime.exec) continue
    const all = await runtime.list()
    const found = all.find(({ task, attempt }) => task === where.task && attempt === where.attempt)
    if (found) return runtime.exec(found, request)
  }
  throw new ProblemError('conflict', 'The task has no running container on this node.')
}
