import { z } from 'zod'
import { AgentLog, AgentLogQuery } from '../../cluster/agent-log.ts'
import { LoadQuery, Node, NodeLoad } from '../../cluster/nodes.ts'
import type { Route } from '../route.ts'
import { line, Name } from '../../grammar/text.ts'
import { Reason } from '../reason.ts'

const DataAtRisk = z.object({
  risks: z.array(Reason).describe('Each of these prevents a removal without `force`.'),
  complete: z.boolean().describe('false: the node does not respond, so it may have further data.'),
})

/** The maximum number of labels per node. */
export const mostLabels = 64
const LabelKey = z
  .string()
  .regex(
    /^[A-Za-z0-9]([A-Za-z0-9._/-]{0,61}[A-Za-z0-9])?$/,
    'expected a label key such as zone (letters, digits and ._/-)',
  )
const reason = line(500).default('').describe('Reason to show to other users.')
const grace = z
  .int()
  .min(0)
  .max(3600)
  .optional()
  .describe(
    'Time between SIGTERM and SIGKILL for tasks still running at the deadline. Default: each task’s own grace period.',
  )

export const NodePatch = z
  .strictObject({ name: Name.optional(), labels: z.record(LabelKey, line(250).nullable()).optional() })
  .meta({ id: 'NodePatch' })
export type NodePatch = z.infer<typeof NodePatch>

export const CordonRequest = z.strictObject({ reason }).meta({ id: 'CordonRequest' })
export type CordonRequest = z.infer<typeof CordonRequest>

export const DrainRequest = z
  .strictObject({
    reason,
    deadline_seconds: z
      .int()
      .min(0)
      .max(30 * 86400)
      .default(0)
      .describe('Seconds that running tasks have to finish. 0 evicts them immediately.'),
    grace_seconds: grace,
    power_off: z
      .boolean()
      .default(false)
      .describe('Also transfer the node’s vote and leadership to other nodes.'),
  })
  .meta({ id: 'DrainRequest' })
export type DrainRequest = z.infer<typeof DrainRequest>

export const RebootNotice = DrainRequest.omit({ power_off: true }).meta({ id: 'RebootNotice' })
export type RebootNotice = z.infer<typeof RebootNotice>

export const nodeRoutes = {
  'nodes.load': { method: 'GET', path: '/nodes/{node}/load', summary: 'Get the load history and free disk space of a node (averages per minute for 2 days, per 5 minutes for 35 days, per hour for 400 days, per day for 10 years)', access: 'node:read', query: LoadQuery, status: 200, reply: NodeLoad, problems: ['not_found', 'node_unreachable'] },
  'nodes.log': { method: 'GET', path: '/nodes/{node}/log', summary: 'Get the recent log lines that a node’s agent has in memory', access: 'node:admin', query: AgentLogQuery, status: 200, reply: AgentLog, problems: ['not_found', 'node_unreachable'] },
  'nodes.edit': { method: 'PATCH', path: '/nodes/{node}', summary: 'Update the name and labels of a node (RFC 7396 merge patch)', access: 'node:admin', body: NodePatch, status: 200, reply: Node, problems: ['not_found', 'already_exists', 'outcome_unknown'] },
  'nodes.cordon': { method: 'POST', path: '/nodes/{node}/cordon', summary: 'Cordon a node; it accepts no new tasks, and running tasks continue', access: 'node:admin', body: CordonRequest, status: 200, reply: Node, problems: ['not_found', 'outcome_unknown'] },
  'nodes.uncordon': { method: 'POST', path: '/nodes/{node}/uncordon', summary: 'Uncordon a node, so that it accepts new tasks again', access: 'node:admin', status: 200, reply: Node, problems: ['not_found', 'outcome_unknown'] },
  'nodes.drain': { method: 'POST', path: '/nodes/{node}/drain', summary: 'Drain a node; tasks still running at the deadline are stopped and requeued', access: 'node:admin', body: DrainRequest, status: 200, reply: Node, problems: ['not_found', 'outcome_unknown'] },
  'nodes.reboot_notice': { method: 'POST', path: '/nodes/{node}/reboot-notice', summary: 'Drain a node for a planned reboot, and uncordon it when it is back', access: 'node:admin', body: RebootNotice, status: 200, reply: Node, problems: ['not_found', 'outcome_unknown'] },
  'nodes.promote': { method: 'POST', path: '/nodes/{node}/promote', summary: 'Move the role of the only voter to a node; returns when the former voter can be stopped', access: 'node:admin', status: 200, reply: Node, problems: ['not_found', 'conflict', 'node_unreachable', 'outcome_unknown'] },
  'nodes.data_at_risk': { method: 'GET', path: '/nodes/{node}/data-at-risk', summary: 'List the data that would be lost with a node', access: 'node:admin', status: 200, reply: DataAtRisk, problems: ['not_found'] },
  'nodes.confirm_down': { method: 'POST', path: '/nodes/{node}/confirm-down', summary: 'Mark an unreachable node as down and release its tasks', access: 'node:admin', status: 200, reply: Node, problems: ['not_found', 'conflict', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
