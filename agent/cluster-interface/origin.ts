import { AsyncLocalStorage } from 'node:async_hooks'
import type { Actor } from '../../contract/index.ts'
import type { Command } from '../state/commands.ts'
import type { Origin } from '../state/audit/origin.ts'

/**
 * Carries a request's origin through its asynchronous calls, so that services need not pass it on. The cluster's own
 * commands are not audited, even if a request triggered them.
 */
const current = new AsyncLocalStorage<Origin>()

export const withOrigin = <T>(origin: Origin, act: () => T): T => current.run(origin, act)
export const currentOrigin = (): Origin | undefined => current.getStore()

/** Commands that come from outside the cluster although no user sends them. */
const fromOutside: ReadonlySet<Command['type']> = new Set<Command['type']>([
  'cluster.create',
  'node.join',
  'user.password',
])

/** Returns the origin to store with a command, or undefined for the cluster's own commands, which are not audited. */
export function originOf(command: Command, actor: Actor): Origin | undefined {
  const audited = (actor.kind !== 'node' && actor.kind !== 'system') || fromOutside.has(command.type)
  return audited ? (currentOrigin() ?? {}) : undefined
}

/** Returns the actor as stored in the log, without teams and scopes, which can be large. */
export function actorInLog(actor: Actor): Actor {
  if (actor.kind !== 'user') return actor
  const { kind, name, role, token, via, session } = actor
  return {
    kind,
    name,
    role,
    ...(token !== undefined && { token }),
    ...(via && { via }),
    ...(session && { session }),
  }
}
