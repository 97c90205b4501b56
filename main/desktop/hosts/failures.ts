import { message, verbatim } from '../../../contract/messages/hosts.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { HostError, messageOf } from '../../../onboarding/index.ts'
import type { HostQuestion, HostFailure } from '../../bridge/hosts.ts'

/** The error codes that need input from the user. */
const questions: Readonly<Record<string, HostQuestion['kind']>> = {
  host_key_unknown: 'host_key',
  login_refused: 'login',
  passphrase_needed: 'passphrase',
  sudo_password_needed: 'sudo',
}

export function questionOf(error: unknown): HostQuestion | null {
  const kind = error instanceof HostError ? questions[error.code] : undefined
  if (!(error instanceof HostError) || kind === undefined) return null
  return { kind, message: error.texts.message, fingerprint: error.hostKey?.fingerprint ?? null }
}

export function failureOf(error: unknown): HostFailure {
  if (error instanceof HostError) return { code: error.code, ...error.texts, command: error.command ?? null }
  if (error instanceof ProblemError)
    return { code: error.code, message: messageOf(error), hint: verbatim(error.hint), command: null }
  return { code: 'internal', message: messageOf(error), hint: message('tryAgain'), command: null }
}
