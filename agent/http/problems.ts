import type { FastifyReply, FastifyRequest } from 'fastify'
import { formatBytes, limits, ProblemError } from '../../contract/index.ts'
import { RateLimited } from '../api/access/back-off.ts'
import { mlflowError } from '../compat/mlflow/errors.ts'
import { errorEnvelope } from '../compat/submarine/route.ts'
import { wandbError } from '../compat/wandb/errors.ts'
import { securityHeaders } from '../../contract/api/csp.ts'

/** Converts any thrown value to a ProblemError. Errors that are neither ours nor Fastify's become `internal`. */
export function toProblem(error: unknown): ProblemError {
  if (error instanceof ProblemError) return error
  const {
    code = '',
    statusCode = 500,
    message = '',
  } = error as Partial<Record<'code' | 'message', string>> & {
    statusCode?: number
  }
  if (statusCode === 413)
    return new ProblemError(
      'too_large',
      `A JSON body can be at most ${formatBytes(limits.bodyBytes)}, or ${formatBytes(limits.anonymousBodyBytes)} before login.`,
    )
  if (code === 'FST_ERR_CTP_INVALID_MEDIA_TYPE')
    return new ProblemError('invalid_request', 'The content type must be application/json.')
  if (statusCode >= 400 && statusCode < 500) return new ProblemError('invalid_request', message.slice(0, 300))
  return new ProblemError('internal', undefined, { cause: error })
}

export function sendProblem(error: unknown, request: FastifyRequest, reply: FastifyReply): void {
  const problem = toProblem(error)
  if (problem.code === 'internal') request.log.error({ err: error, url: request.url }, 'request failed')
  else if (problem.status >= 500) {
    const cause = problem.cause instanceof Error ? { cause: problem.cause.message } : {}
    request.log.warn({ code: problem.code, url: request.url, ...cause }, problem.message)
  }
  if (problem.status === 401) reply.header('www-authenticate', 'Bearer')
  if (problem instanceof RateLimited) reply.header('retry-after', problem.retryAfter)
  reply.headers({ ...securityHeaders, 'cache-control': 'no-store', 'x-request-id': request.id })
  if (/^\/(mlflow|wandb)\//.test(request.url)) {
    const { status, body } = (request.url.startsWith('/wandb/') ? wandbError : mlflowError)(problem)
    return void reply.status(status).type('application/json').send(body)
  }
  if (/^\/api\/(v1|auth|metric|param)\//.test(request.url))
    return void reply.status(problem.status).type('application/json').send(errorEnvelope(problem))
  reply
    .status(problem.status)
    .header('content-type', 'application/problem+json')
    .type('application/problem+json')
    // A Buffer, or Fastify would add a charset, which this type does not have (RFC 9457).
    .send(Buffer.from(JSON.stringify(problem.toProblem(request.id))))
}
