import { z } from 'zod'
import {
  QueueInput,
  QuotaInput,
  QuotaUse,
  ReservationInput,
  UsageQuery,
  UsageReport,
} from '../../cluster/queues.ts'
import { DiskUsage, PruneResult, StorageQuery, StorageReport, StorageUsage } from '../../cluster/storage.ts'
import { Timeline, TimelineQuery } from '../../cluster/timeline.ts'
import { consistency, page, pageOf, type Route } from '../route.ts'
import { Queue, Reservation } from '../../workload/scheduling.ts'

const list = z.object({ ...page, ...consistency })

export const queueRoutes = {
  'queues.list': { method: 'GET', path: '/queues', summary: 'List queues, starting with the default queue', access: 'queue:read', query: list, status: 200, reply: pageOf(Queue), problems: [] },
  'queues.put': { method: 'PUT', path: '/queues/{queue}', summary: 'Create a queue, or update the given fields', access: 'queue:admin', body: QueueInput, status: 200, reply: Queue, problems: ['precondition_failed', 'outcome_unknown'] },
  'queues.delete': { method: 'DELETE', path: '/queues/{queue}', summary: 'Delete a queue that has no pending or running work; the default queue is reset instead', access: 'queue:admin', status: 204, problems: ['not_found', 'conflict', 'outcome_unknown'] },

  'quotas.list': { method: 'GET', path: '/quotas', summary: 'List quotas and their usage', access: 'quota:read', query: list, status: 200, reply: pageOf(QuotaUse), problems: [] },
  'quotas.put': { method: 'PUT', path: '/quotas/{subject}', summary: 'Set the quota for cluster, user:NAME, team:NAME, user:* or team:*', access: 'quota:admin', body: QuotaInput, status: 200, reply: QuotaUse, problems: ['precondition_failed', 'outcome_unknown'] },
  'quotas.delete': { method: 'DELETE', path: '/quotas/{subject}', summary: 'Delete a quota', access: 'quota:admin', status: 204, problems: ['not_found', 'outcome_unknown'] },

  'reservations.list': { method: 'GET', path: '/reservations', summary: 'List reservations, earliest first; past reservations are retained for 30 days', access: 'queue:read', query: list, status: 200, reply: pageOf(Reservation), problems: [] },
  'reservations.create': { method: 'POST', path: '/reservations', summary: 'Reserve nodes or GPUs for users or teams for a period of time', access: 'queue:admin', body: ReservationInput, status: 201, reply: Reservation, problems: ['not_found', 'conflict', 'outcome_unknown'] },
  'reservations.delete': { method: 'DELETE', path: '/reservations/{reservation}', summary: 'Delete a reservation by ID or name', access: 'queue:admin', status: 204, problems: ['not_found', 'conflict', 'outcome_unknown'] },

  'usage.get': { method: 'GET', path: '/usage', summary: 'Get a report of resource usage and cost', access: 'usage:read', query: UsageQuery, status: 200, reply: UsageReport, problems: [] },
  'usage.timeline': { method: 'GET', path: '/usage/timeline', summary: 'Get who held each GPU and its load, with time limits, announced starts and reservations; a token also needs node:read and queue:read', access: 'usage:read', query: TimelineQuery, status: 200, reply: Timeline, problems: ['limit_exceeded'] },
  'usage.csv': { method: 'GET', path: '/usage.csv', summary: 'Download the usage report as CSV', access: 'usage:read', query: UsageQuery, status: 200, stream: 'bytes', problems: [] },

  'storage.list': { method: 'GET', path: '/storage', summary: 'List storage usage by user; only admins see other users', access: 'usage:read', query: list, status: 200, reply: pageOf(StorageUsage), problems: [] },
  'storage.disks': { method: 'GET', path: '/disk-usage', summary: 'Get the stored data by team, user, category and node; only admins see more than their own and their teams’ data', access: 'usage:read', status: 200, reply: DiskUsage, problems: ['busy'] },
  'storage.get': { method: 'GET', path: '/storage/{user}', summary: 'Get the storage usage of a user, with the largest objects and directories', access: 'usage:read', query: StorageQuery, status: 200, reply: StorageReport, problems: ['not_found', 'conflict', 'data_expired', 'node_unreachable'] },
  'storage.prune': { method: 'POST', path: '/storage/{user}/prune', summary: 'Delete the uploads of a user that none of their experiments or resources uses', access: 'blob:create', status: 200, reply: PruneResult, problems: ['not_found', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
