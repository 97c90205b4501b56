import { z } from 'zod'
import { Since } from '../grammar/since.ts'
import {
  Authority,
  BackupRequest,
  Cluster,
  Event,
  Experiment,
  ExperimentPatch,
  ExperimentSummary,
  Extension,
  JoinReply,
  JoinRequest,
  JoinToken,
  LogLine,
  MetricBatch,
  MetricSeries,
  LoginReply,
  LoginRequest,
  Version,
  WatchEvent,
} from './objects.ts'
import { auditRoutes } from './routes/audit.ts'
import { cliRoutes } from './routes/cli.ts'
import { configRoutes } from './routes/config.ts'
import { gatewayRoutes } from './routes/gateway.ts'
import { identityRoutes } from './routes/identity.ts'
import { imageRoutes } from './routes/images.ts'
import { Node } from '../cluster/nodes.ts'
import { nodeRoutes } from './routes/nodes.ts'
import { notebookRoutes } from './routes/notebooks.ts'
import { planRoutes } from './routes/plan.ts'
import { User } from '../cluster/users.ts'
import { runRoutes } from './routes/runs.ts'
import { userRoutes } from './routes/users.ts'
import { kerberosRoutes } from './routes/kerberos.ts'
import { policyRoutes } from './routes/policy.ts'
import { environmentRoutes } from './routes/environments.ts'
import { backupRoutes } from './routes/backups.ts'
import { endpointRoutes } from './routes/endpoints.ts'
import { mirrorRoutes } from './routes/mirror.ts'
import { modelRoutes } from './routes/models.ts'
import { dataRoutes } from './routes/data.ts'
import { volumeRoutes } from './routes/volumes.ts'
import { resourceRoutes } from './routes/resources.ts'
import { servingRuntimeRoutes } from './routes/serving-runtimes.ts'
import { queueRoutes } from './routes/queues.ts'
import { shellRoutes } from './routes/shells.ts'
import { monitoringRoutes } from './routes/monitoring.ts'
import { consistency, flag, page, pageOf, type Route } from './route.ts'
import { flowRoutes, Submission } from './routes/flows.ts'
import { resumeRoutes } from './routes/resume.ts'
import { runStates } from '../workload/states.ts'
import { metricSources } from '../workload/task-use.ts'
import { fileRoutes } from './routes/files.ts'
import { upgradeRoutes } from './routes/upgrade.ts'
import { computeRoutes } from './routes/computes.ts'
import { notificationRoutes } from './routes/notifications.ts'
import { doctorRoutes } from './routes/doctor.ts'
import { Replication } from '../cluster/data.ts'
import { deletionRoutes } from './routes/deletion.ts'
import { handoverRoutes } from './routes/handover.ts'
import { refPattern } from '../kinds/define.ts'

export const routes = {
  'version.get': { method: 'GET', path: '/version', summary: 'Get the agent version and the CA fingerprint', access: 'public', status: 200, reply: Version, problems: [] },
  'openapi.get': { method: 'GET', path: '/openapi.json', summary: 'Get this OpenAPI document', access: 'public', status: 200, reply: z.record(z.string(), z.unknown()), problems: [] },
  'ca.get': { method: 'GET', path: '/ca.pem', summary: 'Get the cluster’s CA certificate', access: 'public', status: 200, stream: 'bytes', problems: [] },

  'login.create': { method: 'POST', path: '/login', summary: 'Log in with a password; sets a cookie and returns a bearer token', access: 'public', body: LoginRequest, status: 201, reply: LoginReply, problems: ['bad_credentials', 'rate_limited', 'outcome_unknown'] },
  'login.delete': { method: 'DELETE', path: '/login', summary: 'Log out', access: 'self:read', status: 204, problems: ['outcome_unknown'] },
  'me.get': { method: 'GET', path: '/me', summary: 'Get the current user', access: 'self:read', status: 200, reply: User, problems: [] },

  'cluster.replication': { method: 'GET', path: '/cluster/replication', summary: 'Get the amount of stored data that is under-replicated or unavailable', access: 'cluster:read', query: z.object(consistency), status: 200, reply: Replication, problems: ['busy'] },
  'cluster.get': { method: 'GET', path: '/cluster', summary: 'Get the cluster’s members, leader and health', access: 'cluster:read', query: z.object(consistency), status: 200, reply: Cluster, problems: [] },
  'joinTokens.create': { method: 'POST', path: '/join-tokens', summary: 'Create a single-use join token', access: 'cluster:admin', status: 201, reply: JoinToken, problems: ['outcome_unknown'] },
  'cluster.join': { method: 'POST', path: '/cluster/join', summary: 'Join the cluster with a join token (used by agents)', access: 'join token', body: JoinRequest, status: 201, reply: JoinReply, problems: ['bad_credentials', 'already_exists', 'outcome_unknown'] },

  'cluster.backup': { method: 'POST', path: '/cluster/backup', summary: 'Download an encrypted backup of the cluster state, without the files stored on nodes', access: 'cluster:admin', body: BackupRequest, status: 200, stream: 'bytes', problems: ['busy', 'node_unreachable'] },
  ...backupRoutes,
  'cluster.rotate_key': { method: 'POST', path: '/cluster/key/rotate', summary: 'Rotate the cluster key and re-encrypt the data that it protects', access: 'cluster:admin', status: 204, problems: ['busy', 'conflict', 'node_unreachable', 'outcome_unknown'] },
  'cluster.authority': { method: 'GET', path: '/cluster/ca', summary: 'Get the certificate authority (CA) and the progress of its rotation', access: 'cluster:admin', query: z.object(consistency), status: 200, reply: Authority, problems: [] },
  'cluster.rotate_ca': { method: 'POST', path: '/cluster/ca/rotate', summary: 'Rotate the CA; the old CA stays trusted until all nodes have new certificates', access: 'cluster:admin', status: 200, reply: Authority, problems: ['busy', 'conflict', 'outcome_unknown'] },
  'cluster.finish_ca': { method: 'POST', path: '/cluster/ca/finish', summary: 'Stop trusting the old CA, even if some nodes have no new certificate', access: 'cluster:admin', status: 200, reply: Authority, problems: ['conflict', 'outcome_unknown'] },

  'nodes.list': { method: 'GET', path: '/nodes', summary: 'List nodes with their current usage', access: 'node:read', query: z.object({ ...page, ...consistency }), status: 200, reply: pageOf(Node), problems: [] },
  'nodes.get': { method: 'GET', path: '/nodes/{node}', summary: 'Get a node by ID or name', access: 'node:read', query: z.object(consistency), status: 200, reply: Node, problems: ['not_found'] },
  'nodes.remove': {
    method: 'DELETE', path: '/nodes/{node}', summary: 'Remove a node permanently', access: 'node:admin',
    query: z.object({ force: flag.describe('Remove the node even if it has running tasks (they fail) or the only replica of some data.') }),
    status: 204, problems: ['not_found', 'conflict', 'outcome_unknown'],
  },

  ...identityRoutes,
  ...nodeRoutes,
  ...doctorRoutes,

  'experiments.create': {
    method: 'POST', path: '/experiments', summary: 'Submit an experiment, a pipeline or a sweep, or run a template', access: 'experiment:create', idempotent: true,
    query: z.object({ dry_run: flag }),
    body: Submission, status: 201, reply: Experiment,
    problems: ['storage_quota_exceeded', 'invalid_spec', 'never_fits', 'rate_limited', 'too_large', 'idempotency_mismatch', 'disk_low', 'busy', 'outcome_unknown'],
  },
  'demo.run': {
    method: 'POST', path: '/demo', summary: 'Submit a demo experiment that needs no network; its image is built from the node’s own files', access: 'experiment:create', idempotent: true,
    status: 201, reply: Experiment, problems: ['never_fits', 'disk_low', 'busy', 'node_unreachable', 'outcome_unknown'],
  },
  'experiments.list': {
    method: 'GET', path: '/experiments', summary: 'List experiment summaries, newest first. A page may be short; continue with its token', access: 'experiment:read',
    query: z.object({ ...page, ...consistency, state: z.enum(runStates).optional(), active: flag.describe('Return only pending and running experiments.'), top_level: flag.describe('Leave out the steps of pipelines and the trials of sweeps.'), unsaved: flag.describe('Return only experiments with unsaved files.'), owner: z.string().max(63).optional(), name: z.string().max(63).optional(), project: z.string().regex(refPattern, 'expected NAME or OWNER/NAME').optional().describe('Return only the experiments in this project.'), search: z.string().max(200).optional().describe('Return only experiments whose name, ID, owner or tags contain every word.') }),
    status: 200, reply: pageOf(ExperimentSummary), problems: ['not_found'],
  },
  'experiments.get': { method: 'GET', path: '/experiments/{experiment}', summary: 'Get an experiment with its tasks', access: 'experiment:read', query: z.object(consistency), status: 200, reply: Experiment, problems: ['not_found'] },
  'experiments.edit': { method: 'PATCH', path: '/experiments/{experiment}', summary: 'Update the description, tags and pin of an experiment, or the resources, time limit, priority and queue of a pending job (RFC 7396 merge patch)', access: 'experiment:edit', body: ExperimentPatch, status: 200, reply: Experiment, problems: ['storage_quota_exceeded', 'invalid_spec', 'never_fits', 'rate_limited', 'not_found', 'conflict', 'precondition_failed', 'busy', 'outcome_unknown'] },
  'experiments.extend': { method: 'POST', path: '/experiments/{experiment}/extend', summary: 'Extend the time limit of an experiment, up to the maximum of its queue', access: 'experiment:edit', body: Extension, status: 200, reply: Experiment, problems: ['not_found', 'conflict', 'busy', 'outcome_unknown'] },
  'experiments.stop': { method: 'POST', path: '/experiments/{experiment}/stop', summary: 'Stop an experiment (SIGTERM, then SIGKILL after the grace period)', access: 'experiment:stop', query: z.object({ force: flag.describe('Send SIGKILL at once, without the grace period.') }), status: 200, reply: Experiment, problems: ['not_found', 'conflict', 'outcome_unknown'], idempotent: true },
  'experiments.delete': { method: 'DELETE', path: '/experiments/{experiment}', summary: 'Move a finished experiment with its logs and artifacts to the trash; its runs stay', access: 'experiment:delete', status: 204, problems: ['not_found', 'conflict', 'precondition_failed', 'outcome_unknown'] },
  'experiments.events': { method: 'GET', path: '/experiments/{experiment}/events', summary: 'List the events of an experiment and its tasks, oldest first', access: 'event:read', query: z.object({ ...page, ...consistency }), status: 200, reply: pageOf(Event), problems: ['not_found'] },
  'events.list': { method: 'GET', path: '/events', summary: 'List cluster events, newest first', access: 'event:read', query: z.object({ ...page, ...consistency, search: z.string().max(200).optional().describe('Return only events whose message, code, subject or actor contain every word. A page may be short; continue with its token.') }), status: 200, reply: pageOf(Event), problems: [] },

  'experiments.logs': {
    method: 'GET', path: '/experiments/{experiment}/logs', summary: 'Stream the logs of an experiment; follow=1 waits for new lines until its tasks end', access: 'log:read',
    query: z.object({
      task: z.string().max(200).optional(),
      attempt: z.coerce.number().int().min(1).optional().describe('Default: the latest attempt.'),
      tail: z.coerce.number().int().min(0).max(100_000).optional().describe('Start with the last N lines of each task.'),
      since: Since.optional().describe('Return only lines since an RFC 3339 time, or from a recent period such as `10m`.'),
      search: z.string().max(200).optional().describe('Return only lines that contain this text (case-insensitive).'),
      offset: z.coerce.number().int().min(0).optional().describe('Resume one task’s log at this byte offset.'),
      before: z.coerce.number().int().min(1).optional().describe('Return only the lines before this offset in one task’s log. With tail, return the last N of them.'),
      follow: flag,
      live: flag.describe('Also send the rows that can still change, such as progress bars and a line without an end.'),
    }),
    status: 200, reply: LogLine, stream: 'events', problems: ['not_found', 'data_expired', 'node_unreachable'],
  },
  'experiments.metrics': {
    method: 'GET', path: '/experiments/{experiment}/metrics', summary: 'Get the metric series of an experiment', access: 'metric:read',
    query: z.object({ key: z.string().max(250).optional(), source: z.enum(metricSources).default('command').describe('`command`: metrics that the tasks log. `node`: their CPU, memory, GPU, network and disk usage, under `system/…`, with steps in seconds.'), max_points: z.coerce.number().int().min(2).max(10_000).default(1000).describe('Downsample longer series to this many points, including the first and last.'), page_token: page.page_token }),
    status: 200, reply: z.object({ series: z.array(MetricSeries), next_page_token: z.string().nullable().describe('Set if more series follow. A page has up to 1,000 logged ones.') }), problems: ['too_large', 'not_found', 'node_unreachable'],
  },
  'experiments.log_metrics': { method: 'POST', path: '/experiments/{experiment}/metrics', summary: "Log metric points to a task's own run", access: 'metric:write', body: MetricBatch, status: 200, reply: z.object({ accepted: z.int() }), problems: ['not_found', 'conflict', 'stale_attempt', 'too_large', 'storage_quota_exceeded', 'busy', 'outcome_unknown', 'disk_low'] },

  ...fileRoutes,
  ...runRoutes,
  ...shellRoutes,
  ...gatewayRoutes,
  ...planRoutes,
  ...monitoringRoutes,
  ...cliRoutes,

  'watch': {
    method: 'GET', path: '/watch', summary: 'Watch changes as server-sent events; resumes after resource_version or Last-Event-ID', access: 'self:read',
    query: z.object({
      resource_version: z.coerce.number().int().min(0).optional().describe('Default: now.'),
      kinds: z.string().max(200).default('experiment,node,event,usage').describe('Comma-separated: experiment, node, event, usage, or a kind of resource such as secret.'),
    }),
    status: 200, reply: WatchEvent, stream: 'events', problems: ['watch_expired'],
  },
  ...imageRoutes,
  ...queueRoutes,
  ...auditRoutes,
  ...userRoutes,
  ...policyRoutes,
  ...configRoutes,
  ...kerberosRoutes,
  ...servingRuntimeRoutes,
  ...mirrorRoutes,
  ...resourceRoutes,
  ...environmentRoutes,
  ...notebookRoutes,
  ...modelRoutes,
  ...volumeRoutes,
  ...flowRoutes,
  ...resumeRoutes,
  ...computeRoutes,
  ...notificationRoutes,
  ...dataRoutes,
  ...endpointRoutes,
  ...deletionRoutes,
  ...handoverRoutes,
  ...upgradeRoutes,
} as const satisfies Record<string, Route> // prettier-ignore

export type Routes = typeof routes
export type RouteId = keyof Routes
