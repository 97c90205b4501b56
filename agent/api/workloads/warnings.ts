import { type Message, sameMessage } from '../../../contract/messages/catalog.ts'
import type { ServiceDeps } from '../context.ts'

/** Each warning is stored with its workload in every agent's memory. */
const maxWarnings = 8

/** Returns the dependencies for the steps of one submission, and the list that their calls of `deps.warn` fill. */
export function collectWarnings(shared: ServiceDeps): { deps: ServiceDeps; warnings: readonly Message[] } {
  const warnings: Message[] = []
  const warn = (warning: Message) => {
    if (warnings.length < maxWarnings && !warnings.some((one) => sameMessage(one, warning)))
      warnings.push(warning)
  }
  return { deps: { ...shared, warn }, warnings }
}
