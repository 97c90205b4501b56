import type { KindName } from '../../contract/kinds/index.ts'
import { resourceRefs } from '../state/core/references.ts'
import type { Controller } from './controller.ts'

/** Returns the parts of a controller that reconciles a resource of one kind whenever its row changes. */
export const forKind = (kind: KindName): Omit<Controller, 'reconcile'> => ({
  name: kind,
  all: (state) => resourceRefs.find(state.resources, `kind:${kind}`).map(({ id }) => id),
  affected: ({ changed }) =>
    [...(changed.get('resources') ?? [])]
      .filter((key) => key.startsWith(`${kind}:`))
      .map((key) => key.slice(kind.length + 1)),
})
