import { ProblemError, type ProblemCode, problems, failedWith } from '../contract/api/problem.ts'
import { HostError, type HostErrorCode } from '../client/host-error.ts'
import { fieldLine, fieldName } from './field.ts'

/** An error in how the command was called. The exit code is 2. */
export class UsageError extends Error {
  readonly hint: string | undefined
  constructor(message: string, hint?: string) {
    super(message)
    this.name = 'UsageError'
    this.hint = hint
  }
}

/** Ends the command with a given exit code, such as a task's. `message` may be empty. */
export class Exit extends Error {
  readonly code: number
  constructor(code: number, message = '') {
    super(message)
    this.name = 'Exit'
    this.code = code
  }
}

/** An invalid input file. `lines` has one line per error, with its position in the file if known. */
export class SpecError extends Error {
  readonly lines: readonly string[]
  readonly hint: string
  constructor(message: string, lines: readonly string[], hint = 'Fix the fields listed above.') {
    super(message)
    this.name = 'SpecError'
    this.lines = lines
    this.hint = hint
  }
}

/** For `.catch()`: turns a `not_found` error into undefined. */
export function ifMissing(error: unknown): undefined {
  if (!failedWith(error, 'not_found')) throw error
}

export const exitCode = {
  ok: 0,
  failure: 1,
  usage: 2,
  notFound: 3,
  auth: 4,
  conflict: 5,
  unreachable: 6,
  waitTimeout: 124,
  interrupted: 130,
} as const

const byProblem: Partial<Record<ProblemCode, number>> = {
  invalid_request: exitCode.usage,
  invalid_spec: exitCode.usage,
  unsupported: exitCode.usage,
  never_fits: exitCode.usage,
  not_found: exitCode.notFound,
  unauthenticated: exitCode.auth,
  bad_credentials: exitCode.auth,
  forbidden: exitCode.auth,
  conflict: exitCode.conflict,
  already_exists: exitCode.conflict,
  precondition_failed: exitCode.conflict,
  stale_attempt: exitCode.conflict,
  removed: exitCode.conflict,
  idempotency_mismatch: exitCode.conflict,
  no_leader: exitCode.unreachable,
  outcome_unknown: exitCode.unreachable,
  node_unreachable: exitCode.unreachable,
}

const byHostError: Partial<Record<HostErrorCode, number>> = {
  bad_target: exitCode.usage,
  bundle_unreadable: exitCode.usage,
  unreachable: exitCode.unreachable,
  connection_lost: exitCode.unreachable,
  host_key_unknown: exitCode.auth,
  host_key_changed: exitCode.auth,
  login_refused: exitCode.auth,
  identity_unreadable: exitCode.usage,
  passphrase_needed: exitCode.auth,
  sudo_password_needed: exitCode.auth,
  sudo_refused: exitCode.auth,
  other_cluster: exitCode.conflict,
}

export function exitCodeOf(error: unknown): number {
  if (error instanceof Exit) return error.code
  if (error instanceof UsageError || error instanceof SpecError) return exitCode.usage
  if (error instanceof ProblemError) return byProblem[error.code] ?? exitCode.failure
  if (error instanceof HostError) return byHostError[error.code] ?? exitCode.failure
  return exitCode.failure
}

/** Whether the error's message adds nothing to its only field error. */
const isRedundant = (error: unknown, fault: string): boolean =>
  error instanceof ProblemError && [fault, problems[error.code][1]].includes(error.message)

/** Replaces the API's generic "not found" hint with the command that lists objects of that kind. */
function withListHint(
  message: string,
  hint: string | undefined,
  listCommand: string | undefined,
): string | undefined {
  if (!listCommand || hint !== problems.not_found[2]) return hint
  const [, kind] = /^(user|team|node|queue|secret|experiment) .*not found/.exec(message.toLowerCase()) ?? []
  if (kind === 'queue') return 'See `submarine cluster queue list`.'
  return `See \`${kind ? `submarine ${kind} list` : listCommand}\`.`
}

/** Formats an error for stderr: the message, any field errors, and a hint. */
export function describeFailure(error: unknown, nameOf = fieldName, listCommand?: string): string {
  if (error instanceof Exit) return error.message ? `${error.message}\n` : ''
  const message = error instanceof Error ? error.message : String(error)
  const faults = error instanceof ProblemError ? (error.errors ?? []) : []
  const [only] = faults
  const lines =
    only && faults.length === 1 && isRedundant(error, only.message)
      ? [`error: ${nameOf(only.pointer)}: ${only.message}`]
      : [`error: ${message}`, ...faults.map((fault) => `  ${fieldLine(fault, nameOf)}`)]
  if (error instanceof SpecError) lines.push(...error.lines.map((line) => `  ${line}`))
  const given =
    error instanceof ProblemError ||
    error instanceof UsageError ||
    error instanceof SpecError ||
    error instanceof HostError
      ? error.hint
      : undefined
  const hint = withListHint(message, given, listCommand)
  if (hint) lines.push(`hint: ${hint}`)
  if (error instanceof HostError && error.command) lines.push(`run:  ${error.command}`)
  return lines.join('\n') + '\n'
}
