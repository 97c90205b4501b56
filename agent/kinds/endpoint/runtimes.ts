import { type Actor, Name, ProblemError } from '../../../contract/index.ts'
import type { ServingRuntime, ServingRuntimeInput } from '../../../contract/serving/runtimes.ts'
import { servingRuntimeOf, servingRuntimes } from './rules/runtime-catalog.ts'
import { authorize } from '../../api/access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../../api/context.ts'
import { checkPathParameter } from '../../api/path-parameter.ts'
import { present } from '../../api/present.ts'

export function createServingRuntimes({ cluster }: ServiceDeps) {
  function find(name: string): ServingRuntime {
    const found = servingRuntimeOf(cluster.state(), name)
    if (found) return found
    throw new ProblemError('not_found', `Runtime ${name} not found.`, {
      hint: 'See `submarine endpoint runtime list`.',
    })
  }
  return {
    async list(actor: Actor, { consistency }: ReadQuery) {
      authorize(actor, 'runtime:read')
      await awaitConsistency(cluster, consistency)
      return { items: servingRuntimes(cluster.state()) }
    },
    async get(actor: Actor, name: string, { consistency }: ReadQuery) {
      authorize(actor, 'runtime:read')
      await awaitConsistency(cluster, consistency)
      return find(name)
    },
    /** Deployed endpoints are not affected until they are deployed again. */
    async put(actor: Actor, name: string, input: ServingRuntimeInput) {
      authorize(actor, 'runtime:admin')
      checkPathParameter(Name, name, 'runtime')
      await cluster.propose({ type: 'runtime.put', name, change: present(input) }, actor)
      return find(name)
    },
    async delete(actor: Actor, name: string) {
      authorize(actor, 'runtime:admin')
      await cluster.propose({ type: 'runtime.delete', name }, actor)
    },
  }
}
