import { ProblemError } from '../../../contract/index.ts'
import { taskPaused } from '../attempt/task-ports.ts'
import type { ExecRequest, Execution, Runtime } from '../attempt/runtime.ts'

interface Where {
  readonly task: string
  readonly attempt: number
}

/** Runs one more command in an attempt that runs on this host. */
export async function runIn(
  runtimes: readonly Runtime[],
  where: Where,
  request: ExecRequest,
): Promise<Execution> {
  const container = await findContainer(runtimes, where)
  if (container?.found.isPaused) throw taskPaused(where.task)
  if (container?.runtime.exec && !container.found.exit)
    return container.runtime.exec(container.found, request)
  throw new ProblemError('conflict', 'The task has no running container on this node.')
}

/** Returns whether the command of an interactive attempt on this host has started on a terminal. */
export async function hasTerminal(runtimes: readonly Runtime[], where: Where): Promise<boolean> {
  const container = await findContainer(runtimes, where)
  return container?.runtime.hasTerminal?.(container.found) ?? false
}

async function findContainer(runtimes: readonly Runtime[], where: Where) {
  for (const runtime of runtimes) {
    if (!runtime.exec) continue
    const all = await runtime.list()
    const found = all.find(({ task, attempt }) => task === where.task && attempt === where.attempt)
    if (found) return { runtime, found }
  }
  return undefined
}
