import { Readable } from 'node:stream'
import type { FastifyRequest } from 'fastify'
import { type AuditRecord, type auditRoutes, type ProblemError, LoginRequest } from '../../contract/index.ts'
import type { CoreServices } from '../api/index.ts'
import type { Handlers } from '../api/handlers.ts'

export function auditHandlers({ audit }: CoreServices): Pick<Handlers, keyof typeof auditRoutes> {
  return {
    'audit.list': ({ actor, query }) => audit.list(actor, query),
    'audit.export': async ({ actor, query }) => {
      const records = await audit.export(actor, query)
      return {
        name: 'audit.jsonl',
        type: 'application/jsonl',
        attachment: true,
        open: async () => Readable.from(linesOf(records)),
      }
    },
  }
}

async function* linesOf(records: AsyncIterable<AuditRecord>): AsyncGenerator<string> {
  for await (const record of records) yield JSON.stringify(record) + '\n'
}

/** Records a denied request in the audit log. Every error response passes through here. */
export function auditDenial({ audit }: CoreServices, problem: ProblemError, request: FastifyRequest): void {
  const { actor, method, ip, id, params, routeOptions } = request
  const { route } = routeOptions.config
  audit.refused({
    actor: actor ?? { kind: 'anonymous' },
    problem,
    access: route?.access,
    method,
    path: route?.path ?? 'another page',
    params: paramsOf(params),
    account: accountIn(request),
    address: ip,
    request: id,
  })
}

/** Returns the user name of a login request, so that a failure is recorded for that account. */
function accountIn({ body, routeOptions }: FastifyRequest): string | undefined {
  if (routeOptions.config.route?.body !== LoginRequest) return undefined
  const { user } = (body ?? {}) as { user?: unknown }
  return typeof user === 'string' ? user : undefined
}

function paramsOf(params: unknown): Record<string, string> {
  const given = Object.entries((params ?? {}) as Record<string, unknown>)
  return Object.fromEntries(given.filter((each): each is [string, string] => typeof each[1] === 'string'))
}
