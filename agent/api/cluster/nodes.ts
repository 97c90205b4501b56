import type { z } from 'zod'
import { parseJson } from '../../../contract/grammar/json.ts'
import {
  type Actor,
  actorName,
  AgentLog,
  AgentLogQuery,
  type CordonRequest,
  type DrainRequest,
  invalidField,
  limits,
  LoadQuery,
  type Node,
  NodeLoad,
  type NodePatch,
  ProblemError,
  type RebootNotice,
} from '../../../contract/index.ts'
import type { NodeCommand } from '../../state/nodes/commands.ts'
import { readWhole } from '../../peers/exchange.ts'
import type { NodeRow, State } from '../../state/state.ts'
import { authorize } from '../access/authorize.ts'
import { UserSlots } from '../access/user-slots.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { type Page, pageOf, type PageQuery } from '../paging.ts'
import type { createAudit } from './audit.ts'
import { checkQuorumWithout } from './quorum.ts'
import { nodeSeenBy } from '../access/redact.ts'
import { livenessOf, nodeView } from '../views.ts'
import { createDataAtRisk } from './data-at-risk.ts'
import { tried } from '../../state/apply.ts'
import { message, reasonView, render } from '../../../contract/messages/cluster.ts'

const loadPath = '/load/'
const loadHeader = 'x-load-query'
const logPath = '/agent-log/'
const mostBytes = 8 * 1024 * 1024

export function createNodes(
  { cluster, tracking, replication, load, agentLog, promote, now = Date.now }: ServiceDeps,
  audit: Pick<ReturnType<typeof createAudit>, 'note'>,
) {
  const dataAtRisk = createDataAtRisk({ cluster, tracking, replication })
  // A node reads and saves its history in one queue, which a read does not leave if its client disconnects.
  const historyReads = new UserSlots(1, "reads of one node's history in progress", limits.requestsPerUser)
  cluster.peers.serve(loadPath, async (_from, request, response) => {
    const query: unknown = JSON.parse(String(request.headers[loadHeader]))
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify(await load(LoadQuery.parse(query))))
  })
  cluster.peers.serve(logPath, async (_from, request, response) => {
    const query = new URLSearchParams(request.url?.slice(logPath.length))
    response.setHeader('content-type', 'application/json')
    response.end(JSON.stringify(agentLog(AgentLogQuery.parse(Object.fromEntries(query)))))
  })
  /** Fetches data that is stored only on the node itself. */
  const ofNode = async <T>(
    ref: string,
    path: string,
    shape: z.ZodType<T>,
    own: () => T | Promise<T>,
    headers: Record<string, string> = {},
  ): Promise<T> => {
    const { id } = nodeFor(cluster.state(), ref)
    if (id === cluster.self.node) return own()
    const { body } = await cluster.peers.request(id, { method: 'GET', path, headers })
    return shape.parse(parseJson(await readWhole(body, mostBytes)))
  }
  /** Proposes the commands from `make`, and returns the updated node. */
  const operate = async (
    actor: Actor,
    ref: string,
    make: (node: NodeRow) => NodeCommand[],
  ): Promise<Node> => {
    authorize(actor, 'node:admin')
    await cluster.barrier()
    const node = nodeFor(cluster.state(), ref)
    for (const command of make(node)) await cluster.propose(command, actor)
    const state = cluster.state()
    return nodeView(cluster, state, state.nodes.get(node.id) ?? node)
  }
  const deadline = ({ deadline_seconds }: RebootNotice) =>
    new Date(now() + deadline_seconds * 1000).toISOString()
  return {
    async list(actor: Actor, query: PageQuery & ReadQuery): Promise<Page<Node>> {
      authorize(actor, 'node:read')
      await awaitConsistency(cluster, query.consistency)
      const state = cluster.state()
      const rows = state.nodes.values()
      const view = (row: NodeRow) => nodeSeenBy(actor, state, nodeView(cluster, state, row))
      return pageOf(rows, query, 'ascending', keyOf, view, cluster.status().applied)
    },
    async get(actor: Actor, ref: string, { consistency }: ReadQuery): Promise<Node> {
      authorize(actor, 'node:read')
      await awaitConsistency(cluster, consistency)
      const state = cluster.state()
      return nodeSeenBy(actor, state, nodeView(cluster, state, nodeFor(state, ref)))
    },
    /** Fetches the load history from the node, which is the only place that stores it. */
    async load(actor: Actor, ref: string, query: LoadQuery): Promise<NodeLoad> {
      authorize(actor, 'node:read')
      const { from, to } = query
      if ((from ?? 0) > (to ?? Infinity))
        throw invalidField('/query/from', `expected a time no later than ${to}`)
      const { id } = nodeFor(cluster.state(), ref)
      return historyReads.run(`${actorName(actor)} ${id}`, () =>
        ofNode(id, loadPath, NodeLoad, () => load(query), { [loadHeader]: JSON.stringify(query) }),
      )
    },
    /** Fetches the recent log lines of the node's agent. */
    async log(actor: Actor, ref: string, query: AgentLogQuery): Promise<AgentLog> {
      authorize(actor, 'node:admin')
      const search = new URLSearchParams(
        Object.entries(query).flatMap(([name, value]): [string, string][] =>
          value === undefined ? [] : [[name, String(value)]],
        ),
      )
      return ofNode(ref, `${logPath}?${search.toString()}`, AgentLog, () => agentLog(query))
    },
    /** Lists the data that would be lost with the node. */
    async dataAtRisk(actor: Actor, ref: string) {
      authorize(actor, 'node:admin')
      await cluster.barrier()
      const { risks, complete } = await dataAtRisk(nodeFor(cluster.state(), ref))
      return { risks: risks.map((risk) => reasonView(risk)), complete }
    },
    /** Removes the node permanently. Its agent stops when it learns of the removal. */
    async remove(actor: Actor, ref: string, { force }: { force: boolean }): Promise<void> {
      authorize(actor, 'node:admin')
      await cluster.barrier()
      const node = nodeFor(cluster.state(), ref)
      checkQuorumWithout(cluster, node.id)
      const command = { type: 'node.remove', node: node.id, force } as const
      const risks = force ? [] : (await dataAtRisk(node)).risks
      if (risks.length) {
        // The rule's own refusals are more specific.
        tried(cluster.state(), command, now())
        throw new ProblemError('conflict', risks.map(({ text }) => render(text)).join(' '), {
          hint: 'Start the unreachable nodes, or wait until `submarine cluster status` shows full replication. Use --force to discard the data.',
        })
      }
      await cluster.propose(command, actor)
    },
    /** Updates the node's name and labels. */
    edit: (actor: Actor, ref: string, { name, labels }: NodePatch) =>
      operate(actor, ref, ({ id }) => [
        ...(name === undefined ? [] : [{ type: 'node.rename' as const, node: id, name }]),
        ...(labels === undefined ? [] : [{ type: 'node.label' as const, node: id, labels }]),
      ]),
    cordon: (actor: Actor, ref: string, { reason }: CordonRequest) =>
      operate(actor, ref, ({ id }) => [{ type: 'node.cordon', node: id, reason }]),
    uncordon: (actor: Actor, ref: string) =>
      operate(actor, ref, ({ id }) => [{ type: 'node.uncordon', node: id }]),
    drain: (actor: Actor, ref: string, request: DrainRequest) =>
      operate(actor, ref, ({ id }) => {
        const { reason, grace_seconds = null, power_off } = request
        return [
          { type: 'node.drain', node: id, reason, deadline: deadline(request), grace_seconds, power_off },
        ]
      }),
    rebootNotice: (actor: Actor, ref: string, request: RebootNotice) =>
      operate(actor, ref, ({ id }) => {
        const { reason, grace_seconds = null } = request
        return [{ type: 'node.reboot_notice', node: id, reason, deadline: deadline(request), grace_seconds }]
      }),
    /** Moves the role of the only voter to the node. */
    async promote(actor: Actor, ref: string): Promise<Node> {
      authorize(actor, 'node:admin')
      await cluster.barrier()
      const node = nodeFor(cluster.state(), ref)
      await promote(node)
      const text = message('audit.promoted', { name: node.name })
      await audit.note(actor, { action: 'node.promote', object: { kind: 'node', id: node.id }, text })
      return nodeView(cluster, cluster.state(), node)
    },
    /** Marks an unreachable node as down, on an admin's assurance. */
    confirmDown: (actor: Actor, ref: string) =>
      operate(actor, ref, ({ id, name }) => {
        if (livenessOf(cluster, id).liveness === 'ready')
          throw new ProblemError('conflict', `Cannot mark node ${name} as down: it is still responding.`, {
            hint: 'Drain the node to move its tasks, or remove it to take it out of the cluster permanently.',
          })
        return [{ type: 'node.confirm_down', node: id }]
      }),
  }
}

/** Sorts nodes by join order. */
const keyOf = (row: NodeRow) => String(row.member).padStart(12, '0')

/** Returns the node with this name or ID. Names take precedence. Throws ProblemError `not_found`. */
export function nodeFor(state: State, ref: string): NodeRow {
  const row = state.nodes.find((node) => node.name === ref) ?? state.nodes.get(ref)
  if (!row)
    throw new ProblemError('not_found', `Node ${ref} not found.`, {
      hint: 'Run `submarine node list` to see all nodes.',
    })
  return row
}
