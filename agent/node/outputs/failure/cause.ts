import type { Message } from '../../../../contract/messages/catalog.ts'
import type { LogRecord } from '../../../store/store.ts'
import { timeSlices } from '../../../time/time-slices.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext } from '../../attempt/context.ts'
import type { Cause } from '../../attempt/outcome.ts'
import { givenSecrets } from '../../inputs/secrets/secrets.ts'
import { codeFiles } from './code-files.ts'
import {
  finalError,
  isRaisedByOwnCode,
  likelyError,
  type Line,
  linesOf,
  missingModulesLine,
  tracedFiles,
} from './final-error.ts'
import { gpusOf } from '../../attempt/gpu-errors.ts'
import { hintFor } from './hints.ts'
import { credentialsIn, mask } from '../../inputs/secrets/mask.ts'
import { mirrorHint } from './mirror-misses.ts'
import { withPackageHint } from './package-hint.ts'
import { readUpload } from './missing-files.ts'
import { missingLauncher } from './batch-commands.ts'
import { message } from '../../../../contract/messages/cluster.ts'

/** This is enough for the tracebacks of eight ranks and their launcher. */
const tail = 1000
/** How much of a log's start is searched for `srun`, and about how much a record takes besides its text. */
const headBytes = 16 * 1024 ** 2
const recordBytes = 64
/** In characters. Every failed attempt adds its line to the replicated state. */
const longest = { task: 300, build: 600, searched: 2000 }
const maxModules = 20

/** Returns the cause of an ended attempt's failure, with secrets masked. Throws if the log or the secrets are unreadable. */
export async function causeOf(attempt: Attempt, context: RunnerContext, signal: AbortSignal): Promise<Cause> {
  const { task, workload, record } = attempt
  const kind = kindOf(attempt, context)
  if (!kind || !record.exit) return {}
  const lines = await lastLines(attempt, context)
  const { exitCode, finishedAt } = record.exit
  const srunHint = (await hasSkippedWork(attempt, context, lines)) ? message('hint.srun') : undefined
  if (kind === 'task' && exitCode === 0) return { hint: srunHint, ended: message('script.step_failed') }
  const final = kind === 'build' ? undefined : finalError(lines, exitCode, Date.parse(finishedAt))
  const found =
    kind === 'task' ? final : kind === 'start' && exitCode === 1 && final ? final : likelyError(lines)
  const env = workload.spec.roles[task.role]?.env ?? {}
  const secrets = [...credentialsIn(env), ...((await givenSecrets(attempt, context)) ?? [])]
  const error = await mask(found?.slice(0, longest.searched) ?? '', secrets)
  const missed = await mirrorHint(
    attempt,
    context,
    lines.map(({ text }) => text),
  )
  const isOwnError = kind !== 'build' && isRaisedByOwnCode(lines, found ?? '')
  const advise = (hint: Message | undefined) =>
    withPackageHint(attempt, context, { error, hint, isOwnError, traced: tracedFiles(lines) }, signal)
  if (kind === 'build') return { line: shortened(error, longest.build), hint: await advise(missed) }
  const missingModules = await missingModulesIn(lines, secrets)
  const hint = await hintOf(attempt, context, { error, lines, missingModules }, signal).catch(
    (err: unknown) => {
      context.log.warn({ err, task: task.id }, 'failed to search the code of a failed task')
      return undefined
    },
  )
  // Transformers asks for a login also if the mirror lacks the model.
  const isMiss = /No module named/.test(error) || hint?.key === 'hint.hub_login'
  return {
    line: shortened(error, longest.task),
    hint: missed && isMiss ? missed : (srunHint ?? (await advise(hint ?? missed))),
  }
}

/** Returns what has failed, or undefined if the log has nothing to add. `start` is a server that was never ready. */
function kindOf(attempt: Attempt, { reports }: RunnerContext): 'build' | 'start' | 'task' | undefined {
  const { task, workload } = attempt
  const { exit, stopped, startedAt, oomKilled } = attempt.record
  if (stopped || !startedAt) return undefined
  if (workload.build) return attempt.savesOutputs ? undefined : 'build'
  if (attempt.server && !reports.current(task.id, task.attempt)?.server) return 'start'
  const isExplained = [exit?.failure, exit?.oomKilled, oomKilled].some(Boolean)
  const isSuspect = exit?.exitCode === 0 ? mayNeedSrun(attempt) : exit?.exitCode
  return isSuspect && !isExplained && !workload.session ? 'task' : undefined
}

function mayNeedSrun({ task, workload }: Attempt): boolean {
  const script = workload.spec.roles[task.role]?.job_script
  return !!script && !script.handles_srun
}

/** Without `set -e`, a script goes on after a missing `srun`, and its last command decides the exit code. */
async function hasSkippedWork(attempt: Attempt, { streams }: RunnerContext, last: readonly Line[]) {
  const isMissing = ({ text }: Line) => missingLauncher.test(text)
  if (!mayNeedSrun(attempt) || !last.length) return false
  if (last.some(isMissing)) return true
  const key = { task: attempt.task.id, attempt: attempt.task.attempt, kind: 'log' } as const
  const pause = timeSlices()
  let budget = headBytes
  for await (const { value } of streams.read(key, { from: 0, follow: false, nodes: [] })) {
    const record = value as LogRecord
    if (record.l.includes('srun') && linesOf([record]).some(isMissing)) return true
    if ((budget -= record.l.length + recordBytes) < 0) break
    await pause()
  }
  return false
}

async function lastLines({ task, server }: Attempt, { streams }: RunnerContext): Promise<Line[]> {
  const key = { task: task.id, attempt: task.attempt, kind: 'log' } as const
  const lines: Line[] = []
  if (!(await streams.size(key))) return lines
  // A line of unfinished escape sequences takes over a millisecond.
  const pause = timeSlices()
  for await (const { value } of streams.read(key, { from: 0, tail, follow: false, nodes: [] })) {
    lines.push(...linesOf([value as LogRecord]))
    await pause()
  }
  return lines.filter(({ text }) => !server || !text.includes(`GET ${server.health_path} `))
}

async function missingModulesIn(
  lines: readonly Line[],
  secrets: Parameters<typeof mask>[1],
): Promise<string[]> {
  const listed = lines.map(({ text }) => missingModulesLine.exec(text)?.[1]).findLast(Boolean) ?? ''
  return (await mask(listed, secrets)).split(', ', maxModules).filter((name) => /^\w{1,40}$/.test(name))
}

function hintOf(
  { task, workload, record }: Attempt,
  { cluster, folders }: RunnerContext,
  { error, lines, missingModules }: { error: string; lines: readonly Line[]; missingModules: string[] },
  signal: AbortSignal,
): Promise<Message | undefined> {
  const log = lines.map(({ text }) => text)
  const { command = [], entrypoint = [] } = workload.spec.roles[task.role] ?? {}
  const names = new Set([...entrypoint, ...command, ...log.slice(-3)].join(' ').split(/[\s/:;&|'"]+/))
  const code = () => codeFiles(folders.of(task.id, task.attempt).code, names, signal)
  return hintFor({
    error,
    log,
    code,
    upload: () => readUpload(folders.of(task.id, task.attempt).code, workload.spec, task.role),
    inputs: workload.spec.inputs,
    exitCode: record.exit?.exitCode ?? null,
    missingModules,
    ...gpusOf(cluster.state(), task),
  })
}

const shortened = (text: string, most: number) =>
  (text.length > most ? `${text.slice(0, most - 1)}…` : text).toWellFormed()
