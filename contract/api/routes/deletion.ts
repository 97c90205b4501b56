import { z } from 'zod'
import {
  DeletionKind,
  DeletionPlan,
  DeletionRequest,
  Restored,
  RestoreRequest,
  TrashEntry,
} from '../../data/deletion.ts'
import { page, pageOf, type Route } from '../route.ts'

const TrashQuery = z.object({ ...page, owner: z.string().max(63).optional(), kind: DeletionKind.optional() })

/** Each object needs the permission to delete its kind, so the routes themselves only need a login. */
export const deletionRoutes = {
  'deletions.create': { method: 'POST', path: '/deletions', summary: 'Plan or carry out the deletion of objects of any kind, or empty the trash', access: 'self:read', body: DeletionRequest, status: 200, reply: DeletionPlan, problems: ['not_found', 'conflict', 'precondition_failed', 'busy', 'node_unreachable', 'outcome_unknown'] },
  'trash.list': { method: 'GET', path: '/trash', summary: 'List the deleted work that you can restore, newest first', access: 'self:read', query: TrashQuery, status: 200, reply: pageOf(TrashEntry), problems: [] },
  'trash.restore': { method: 'POST', path: '/trash/{entry}/restore', summary: 'Restore an entry of the trash by its ID, or by its name if that is unique', access: 'self:read', body: RestoreRequest, status: 200, reply: Restored, problems: ['not_found', 'already_exists', 'conflict', 'busy', 'node_unreachable', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
