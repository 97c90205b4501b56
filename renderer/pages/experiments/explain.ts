import type { Experiment, Task } from '../../../contract/api/objects.ts'
import type { Reason } from '../../../contract/api/reason.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import { exitAdvice, t } from '../../messages/tasks.ts'
import { localTime } from '../../ui/format.ts'
import { sentence } from '../../ui/sentence.ts'
import { hasHint } from '../../../contract/messages/log-quote.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { shortReason } from '../../../contract/messages/waiting.ts'
import { language } from '../../messages/language.ts'
import { changesResources, type Remedy, withRemedies } from './remedies.ts'

/** Describes an exit code, with a troubleshooting hint. */
export function explainExit(code: number): string {
  if (code === 0) return t.succeeded
  return t.failedWith(code, exitAdvice[code] ?? t.seeLog)
}

export interface Explanation {
  readonly text: string
  readonly code: string | null
  readonly hint: string | null
  /** The build whose log has the details. */
  readonly build?: string
  readonly remedies?: readonly Remedy[]
}

/** Returns the reason for the experiment's state and a hint, or undefined if there is nothing to explain. */
export function explain(experiment: Experiment): Explanation | undefined {
  const { state, tasks, stop_requested } = experiment
  if (state === 'Succeeded' && (tasks.length || !experiment.reason)) return undefined
  const isUnreachable = tasks.some((task) => task.node_unreachable_since !== null)
  const saving = experiment.saving && !isUnreachable && tasks.find((task) => task.saving)?.reason
  if (saving) return { text: sentence(saving), code: saving.code, hint: null }
  if (stop_requested && !isFinal(state))
    return { text: isUnreachable ? t.stopPending : t.stopping, code: null, hint: null }
  if (isUnreachable) return { text: t.nodeUnreachable, code: 'node_silent', hint: null }
  if (experiment.time_limit_at)
    return {
      text: t.limitAhead(localTime(experiment.time_limit_at, Date.now())),
      code: 'time_limit',
      hint: null,
    }
  const failed = tasks.find((task) => task.state === 'Failed') ?? tasks.find((task) => task.exit_code)
  const cause: Reason | null =
    experiment.reason ?? (state === 'Failed' ? failed?.reason : waiting(tasks)?.reason) ?? null
  const exit = state === 'Failed' ? (failed?.exit_code ?? null) : null
  if (!cause) return exit ? { text: explainExit(exit), code: null, hint: null } : undefined
  const build = cause.text?.args?.['build']
  if (typeof build === 'string')
    return { text: sentence(cause).replace(t.buildCommand(build), ''), code: cause.code, hint: null, build }
  // A specific reason, such as out of memory, needs no hint about the exit code.
  const hint = exit && cause.code === 'exit_code' && !hasHint(cause.text) ? (exitAdvice[exit] ?? null) : null
  // If there are several tasks, name the one that caused the failure.
  const which =
    tasks.length > 1 && failed?.reason && cause.message.startsWith(failed.reason.message)
      ? `${taskName(failed)}: `
      : ''
  // A newer agent may send a key that this console cannot put into words.
  const { text, remedies: all } =
    cause.text && render(cause.text) === cause.message
      ? withRemedies(cause.text)
      : { text: cause, remedies: [] }
  const remedies = all.filter(
    (one) => !changesResources(one) || Object.keys(experiment.spec.roles).join() === 'worker',
  )
  return {
    text: which + (shortReason(cause, language) ?? sentence(text)),
    code: cause.code,
    hint,
    ...(remedies.length && { remedies }),
  }
}

const waiting = (tasks: readonly Task[]) =>
  tasks.find((task) => !isFinal(task.state) && task.state !== 'Running' && task.reason)
