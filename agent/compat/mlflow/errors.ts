import { type ProblemCode, ProblemError } from '../../../contract/index.ts'
import { SlotsExceeded } from '../../api/access/user-slots.ts'

type Answer = readonly [status: number, code: string]

// Clients retry 408, 429, 500, 502, 503 and 504 for minutes, so a permanent refusal must have another status.
const byCode: Partial<Record<ProblemCode, Answer>> = {
  already_exists: [400, 'RESOURCE_ALREADY_EXISTS'],
  limit_exceeded: [400, 'RESOURCE_LIMIT_EXCEEDED'],
  storage_quota_exceeded: [400, 'RESOURCE_LIMIT_EXCEEDED'],
  not_found: [404, 'RESOURCE_DOES_NOT_EXIST'],
  too_slow: [408, 'DEADLINE_EXCEEDED'],
  internal: [500, 'INTERNAL_ERROR'],
}

function answerTo(problem: ProblemError): Answer {
  const { code, status } = problem
  if (problem instanceof SlotsExceeded || code === 'rate_limited') return [429, 'REQUEST_LIMIT_EXCEEDED']
  if (byCode[code]) return byCode[code]
  if (status === 401) return [401, 'UNAUTHENTICATED']
  if (status === 403) return [403, 'PERMISSION_DENIED']
  return status >= 500 ? [503, 'TEMPORARILY_UNAVAILABLE'] : [400, 'INVALID_PARAMETER_VALUE']
}

/** Returns the HTTP status and the body with which MLflow would report a problem. */
export function mlflowError(problem: ProblemError) {
  const [status, error_code] = answerTo(problem)
  const fields = problem.errors
    ?.slice(0, 5)
    .map(({ pointer, message }) => `${pointer.slice(1) || 'value'}: ${message}.`)
  const hint =
    status === 401
      ? 'Set MLFLOW_TRACKING_TOKEN and MLFLOW_TRACKING_URI as `submarine env` prints them. They work only together, so remove mlflow.set_tracking_uri.'
      : problem.hint
  const message = [problem.message.replace(/\.?$/, '.'), ...(fields ?? [hint])].join(' ')
  return { status, body: { error_code, message } }
}

export const invalid = (detail: string, hint: string) => new ProblemError('invalid_request', detail, { hint })

export const notFound = (what: string) => new ProblemError('not_found', `${what} not found.`)
