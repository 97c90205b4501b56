import type { DeletionService } from '../api/deletion/deletions.ts'
import type { TrashService } from '../api/deletion/trash.ts'
import type { Handlers } from '../api/handlers.ts'

export const deletionHandlers = (deletions: DeletionService, trash: TrashService) =>
  ({
    'deletions.create': ({ actor, body }) => deletions.create(actor, body),
    'trash.list': ({ actor, query }) => trash.list(actor, query),
    'trash.restore': ({ actor, params, body }) => trash.restore(actor, params.entry, body),
  }) satisfies Partial<Handlers>
