import { ProblemError } from '../../../contract/api/problem.ts'
import { HostError } from '../../../onboarding/index.ts'
import type { HostQuestion, HostTrouble } from '../../bridge/hosts.ts'

/** What only a person can answer, by the code with which it stopped. */
const questions: Readonly<Record<string, HostQuestion['kind']>> = {
  host_key_unknown: 'host_key',
  login_refused: 'login',
  passphrase_needed: 'passphrase',
  sudo_password_needed: 'sudo',
}

export function questionOf(error: unknown): HostQuestion | null {
  const kind = error instanceof HostError ? questions[error.code] : undefined
  if (!(error instanceof HostError) || kind === undefined) return null
  return { kind, message: error.message, fingerprint: error.hostKey?.fingerprint ?? null }
}

export function troubleOf(error: unknown): HostTrouble {
  if (error instanceof HostError)
    return { code: error.code, message: error.message, hint: error.hint, command: error.command ?? null }
  if (error instanceof ProblemError)
    return { code: error.code, message: error.message, hint: error.hint, command: null }
  const message = error instanceof Error ? error.message : String(error)
  return { code: 'internal', message, hint: 'Try again.', command: null }
}
