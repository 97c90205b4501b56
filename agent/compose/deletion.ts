import { kindNames } from '../../contract/kinds/index.ts'
import type { ServiceDeps } from '../api/context.ts'
import { type DeletionPlanners, DeletionService } from '../api/deletion/deletions.ts'
import { TrashService } from '../api/deletion/trash.ts'
import type { CoreServices } from '../api/index.ts'
import type { ResourceServices } from '../api/resources.ts'

/** Connects every kind to the deletion path and to the trash. */
export function createDeletion(deps: ServiceDeps, core: CoreServices, resources: ResourceServices) {
  const trash = new TrashService(deps, {
    handlers: {
      ...Object.fromEntries(kindNames.map((kind) => [kind, resources(kind).trash])),
    },
    deletedRuns: async () => [],
  })
  const planners: Partial<DeletionPlanners> = {
    trash: (actor, { ref }) => trash.planPurge(actor, ref),
  }
  for (const kind of kindNames)
    Object.assign(planners, {
      [kind]: ((actor, { ref }, options) =>
        resources(kind).planDeletion(actor, ref, options)) satisfies DeletionPlanners['trash'],
    })
  return { trash, deletions: new DeletionService(deps, planners as DeletionPlanners) }
}
