import { type IncomingMessage, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import { portForwardProtocol } from '../../contract/api/port-forward.ts'
import { type Actor, actorName, isFinal, limits, permits, ProblemError } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import { authorize } from '../api/access/authorize.ts'
import { UserSlots } from '../api/access/user-slots.ts'
import type { AuditService } from '../api/cluster/audit.ts'
import { withOrigin } from '../cluster-interface/origin.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { every } from '../time/every.ts'
import { splice } from '../peers/tunnel.ts'
import type { TaskRow } from '../state/state.ts'
import type { Connect } from './connect.ts'
import { markAuthenticated } from '../net/paced-connection.ts'
import { workloadTarget } from '../state/workloads/access.ts'

export interface PortForwardDeps {
  readonly cluster: Pick<Cluster, 'state'>
  /** Returns a token's actor from the local state. */
  readonly identify: (token: string) => Actor | undefined
  readonly connect: Connect
  readonly audit: Pick<AuditService, 'note' | 'refused'>
}

/** A browser opens many connections, so repeats within this time share one audit record. */
const auditMs = 600_000
/** Over TLS, a client that was killed looks like one that has only finished sending. */
const halfOpenMs = 600_000

const switching = `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${portForwardProtocol}\r\n\r\n`

/** Serves `submarine port-forward`. See docs/design/gateway.md#connections-to-tasks. */
export class PortForwards {
  readonly #deps: PortForwardDeps
  readonly #slots = new UserSlots(limits.forwardsPerUser, 'forwarded connections open through one node')
  readonly #audited = new Map<string, Promise<void>>()

  constructor(deps: PortForwardDeps) {
    this.#deps = deps
  }

  /** Answers an upgrade request with status 101 or a problem. Never throws. */
  async handle(
    { url = '', headers }: IncomingMessage,
    client: Socket,
    serveSession: (origin: number) => void,
  ): Promise<void> {
    const { identify, connect, audit } = this.#deps
    const [, id = '', port = ''] = /^\/tasks\/([\w.-]{1,200})\/ports\/([1-9]\d{0,4}|session)$/.exec(url) ?? []
    const token = /^Bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1] ?? ''
    const actorNow = (): Actor => identify(token) ?? { kind: 'anonymous' }
    const actor = actorNow()
    const address = client.remoteAddress ?? ''
    const closed = new AbortController()
    client.allowHalfOpen = true
    client.on('error', () => undefined).once('close', () => closed.abort())
    try {
      if (!id || +port > 65_535) throw new ProblemError('not_found', 'Expected /tasks/ID/ports/PORT.')
      const task = this.#authorize(actor, id)
      markAuthenticated(client)
      if (isFinal(task.state))
        throw new ProblemError('not_found', `Task ${id} has ended.`, { hint: 'Choose a running task.' })
      client.once('close', this.#slots.take(actor))
      if (port === 'session') return serveSession(this.#switchToSession(task, client))
      const stream = await connect({ task: id, attempt: task.attempt, port: +port }, closed.signal)
      stream.allowHalfOpen = true
      await withOrigin({ address }, () => this.#audit(actor, task, +port)).catch((error: unknown) => {
        stream.destroy()
        throw error
      })
      client.write(switching)
      client.once('end', () => client.setTimeout(halfOpenMs, () => client.destroy()))
      splice(client, stream)
      if (!closed.signal.aborted)
        client.once(
          'close',
          every(1000, () => this.#recheck(actorNow(), id, client)),
        )
    } catch (error) {
      const problem = error instanceof ProblemError ? error : new ProblemError('internal')
      const route = { access: 'experiment:exec', method: 'GET', path: '/tasks/{task}/ports/{port}' } as const
      audit.refused({ ...route, actor, problem, params: { task: id }, address, request: '' })
      const status = `HTTP/1.1 ${problem.status} ${STATUS_CODES[problem.status]}`
      client.write(
        `${status}\r\ncontent-type: application/problem+json\r\n\r\n${JSON.stringify(problem.toProblem())}`,
      )
      client.destroySoon()
    }
  }

  /** Returns the session's origin. Its gateway authenticates each request on the connection. */
  #switchToSession({ id, workload }: TaskRow, client: Socket): number {
    const session = this.#deps.cluster.state().workloads.get(workload)?.session
    if (!session) throw new ProblemError('not_found', `Task ${id} is not a session.`)
    client.write(switching)
    return session.origin
  }

  #authorize(actor: Actor, id: string): TaskRow {
    const { tasks, workloads } = this.#deps.cluster.state()
    const task = tasks.get(id)
    const row = workloads.get(task?.workload ?? '')
    const target = row && workloadTarget(this.#deps.cluster.state(), row)
    if (actor.kind === 'anonymous') throw new ProblemError('unauthenticated')
    const isVisible = permits(actor, 'experiment:read', target) || permits(actor, 'experiment:exec', target)
    if (!task || !target || !isVisible) throw new ProblemError('not_found', `Task ${id} not found.`)
    authorize(actor, 'experiment:exec', target)
    return task
  }

  #recheck(actor: Actor, id: string, client: Socket): void {
    try {
      this.#authorize(actor, id)
    } catch {
      client.destroy()
    }
  }

  #audit(actor: Actor, { id, attempt, workload }: TaskRow, port: number): Promise<void> {
    const key = [actorName(actor), actor.kind === 'user' && actor.token, id, attempt, port].join(' ')
    let noted = this.#audited.get(key)
    if (noted) return noted
    const text = message('audit.port_forward', { task: id, port })
    const object = { kind: 'experiment', id: workload }
    this.#audited.set(
      key,
      (noted = this.#deps.audit.note(actor, { action: 'experiment.port_forward', object, text })),
    )
    const forget = () => this.#audited.delete(key)
    noted.then(() => setTimeout(forget, auditMs).unref(), forget)
    return noted
  }
}
