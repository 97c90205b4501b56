/**
 * Every error the API answers, by stable code: HTTP status, title, and what a person can do about it.
 * Shape on the wire: RFC 9457 `application/problem+json` plus `code`, `hint`, `errors`, `request_id`.
 */
export const problems = {
  invalid_request: [400, 'The request is not valid', 'Correct the fields that are named.'],
  invalid_spec: [400, 'The experiment spec is not valid', 'Correct the fields that are named.'],
  unsupported: [400, 'This version does not support that', 'Leave the part out, or use a newer version.'],
  unauthenticated: [401, 'Sign in first', 'Run `submarine login`, or sign in to the console.'],
  bad_credentials: [401, 'Wrong user name or password', 'Check both; capitals matter.'],
  foreign_origin: [403, 'The request comes from another site', 'Open the console by its own address.'],
  foreign_host: [
    421,
    'This agent does not serve that host name',
    'Use the address the agent was started with; add others by --advertise.',
  ],
  forbidden: [403, 'You may not do that', 'Ask an admin of the cluster.'],
  not_found: [404, 'No such object', 'List the objects to see what exists.'],
  too_slow: [408, 'The request did not come whole in time', 'Try again, over a faster connection.'],
  conflict: [
    409,
    'The object is not in a state that allows this',
    'Read it again and retry if it still applies.',
  ],
  already_exists: [409, 'The name is taken', 'Choose another name.'],
  stale_attempt: [409, 'A newer attempt of this task has started', 'Only the newest attempt may write.'],
  removed: [
    410,
    'This node was removed from the cluster',
    'Move its data folder away and join again as a new node: `submarine cluster token` on a machine that is signed in, then `submarine agent start --join TOKEN` here.',
  ],
  watch_expired: [
    410,
    'That resource version is no longer kept',
    'List again, then watch from the new version.',
  ],
  precondition_failed: [412, 'The object was changed meanwhile', 'Read it again and repeat the change.'],
  too_large: [413, 'The request is too large', 'Send less at once.'],
  idempotency_mismatch: [
    422,
    'The idempotency key was used with another request',
    'Use a new Idempotency-Key for a new request.',
  ],
  never_fits: [
    422,
    'No node could ever run this',
    'Ask for what a node can give: `submarine node list` shows what each one has.',
  ],
  rate_limited: [429, 'Too many requests', 'Wait a little and retry.'],
  limit_exceeded: [
    429,
    'A per-user limit was reached',
    'Wait for earlier work to finish, or remove what you no longer need.',
  ],
  provider_failed: [
    502,
    'The identity provider answers, but not as it should',
    'An admin of the cluster can find out why: `submarine identity-provider check NAME`.',
  ],
  internal: [500, 'The agent failed to answer', "Look for the request id in the agent's log."],
  busy: [503, 'The cluster takes no more work right now', 'Retry in a moment.'],
  no_leader: [503, 'The cluster has no leader right now', 'Retry; if it lasts, check that most voters run.'],
  outcome_unknown: [
    503,
    'The change was sent, but its end is not known yet',
    'Retry with the same Idempotency-Key: it cannot happen twice.',
  ],
  disk_low: [
    507,
    'The disk of this agent is nearly full',
    'Free space on the agent: it refuses new work before anything is lost.',
  ],
  provider_unreachable: [
    503,
    'The identity provider does not answer',
    'Try again later. Who is signed in stays so, and accounts with a password kept here work meanwhile.',
  ],
  node_unreachable: [503, 'The node that holds this is not reachable', 'Retry when the node is back.'],
} as const satisfies Record<string, readonly [status: number, title: string, hint: string]>

export type ProblemCode = keyof typeof problems

/** The type of the `FieldError` schema, written out because this module must not depend on Zod. */
interface FieldError {
  pointer: string
  message: string
}

/** The type of the `Problem` schema, which is checked against this one. */
export interface ProblemBody {
  type: string
  title: string
  status: number
  code: ProblemCode
  detail?: string | undefined
  hint: string
  errors?: FieldError[] | undefined
  instance?: string | undefined
  request_id?: string | undefined
}

/** An expected failure, carried from wherever it is found to the HTTP reply or the terminal. */
export class ProblemError extends Error {
  readonly code: ProblemCode
  readonly hint: string
  readonly errors: readonly FieldError[] | undefined
  constructor(
    code: ProblemCode,
    detail?: string,
    more: { hint?: string; errors?: readonly FieldError[]; cause?: unknown } = {},
  ) {
    super(detail ?? problems[code][1], { cause: more.cause })
    this.name = 'ProblemError'
    this.code = code
    this.hint = more.hint ?? problems[code][2]
    this.errors = more.errors
  }
  get status(): number {
    return problems[this.code][0]
  }
  toProblem(requestId?: string): ProblemBody {
    const [status, title] = problems[this.code]
    return {
      type: `urn:submarine:problem:${this.code}`,
      title,
      status,
      code: this.code,
      ...(this.message === title ? {} : { detail: this.message }),
      hint: this.hint,
      ...(this.errors ? { errors: [...this.errors] } : {}),
      ...(requestId ? { request_id: requestId } : {}),
    }
  }
}

/** RFC 6901 pointer of a path; `['roles', 'worker', 'cpu']` → `/roles/worker/cpu`. */
export function pointer(path: readonly PropertyKey[]): string {
  return path.map((part) => '/' + String(part).replaceAll('~', '~0').replaceAll('/', '~1')).join('')
}

/** Whether the body of an answer is a problem; a proxy's page on the way is none. */
export function isProblem(body: unknown): body is ProblemBody {
  const { code, title, hint, errors = [] } = (body ?? {}) as Partial<Record<string, unknown>>
  const isFault = (one: Partial<FieldError> | null) =>
    typeof one?.pointer === 'string' && typeof one.message === 'string'
  return (
    typeof code === 'string' &&
    Object.hasOwn(problems, code) &&
    typeof title === 'string' &&
    typeof hint === 'string' &&
    Array.isArray(errors) &&
    errors.every(isFault)
  )
}

/** Failures that pass by themselves: an election takes about a second, a restarted agent a few. */
export const passesByItself = (error: unknown): error is ProblemError =>
  error instanceof ProblemError && ['no_leader', 'busy', 'outcome_unknown'].includes(error.code)
