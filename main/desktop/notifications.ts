import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../contract/api/client.ts'
import type { Event } from '../../contract/api/objects.ts'
import type { User } from '../../contract/cluster/users.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { clientOf } from './client.ts'
import type { CurrentCluster } from './current-cluster.ts'

/** A desktop notification. */
export interface DesktopNotification {
  readonly title: string
  readonly body: string
  /** The console page that a click opens. */
  readonly page: string
}

/** The status of the connection to the selected cluster. */
export type ConnectionStatus = 'no cluster' | 'logged out' | 'connecting' | 'connected' | 'unreachable'

export interface NotificationPorts {
  readonly notify: (notification: DesktopNotification) => void
  readonly setStatus: (status: ConnectionStatus) => void
  readonly retryMs?: number
}

/** Watches the selected cluster's events as the logged-in user, and reports notifications and status changes. */
export function watchNotifications(cluster: CurrentCluster, ports: NotificationPorts): { stop(): void } {
  let current = new AbortController()
  let of: string | undefined
  const follow = () => {
    const now = `${cluster.profile?.id} ${cluster.token}`
    if (now === of) return
    of = now
    current.abort()
    current = new AbortController()
    void followOne(cluster, { ...ports, setStatus: onlyChanges(ports.setStatus) }, current.signal)
  }
  cluster.onChange(follow)
  follow()
  return { stop: () => current.abort() }
}

function onlyChanges(setStatus: NotificationPorts['setStatus']): NotificationPorts['setStatus'] {
  let last: ConnectionStatus | undefined
  return (status) => {
    if (status !== last) setStatus(status)
    last = status
  }
}

async function followOne(
  cluster: CurrentCluster,
  ports: NotificationPorts,
  signal: AbortSignal,
): Promise<void> {
  const { transport, token } = cluster
  if (!transport) return ports.setStatus('no cluster')
  if (!token) return ports.setStatus('logged out')
  ports.setStatus('connecting')
  const client = clientOf(transport, token)
  let after: number | undefined
  while (!signal.aborted) {
    try {
      const me = await client.call('me.get', {})
      const query = { kinds: 'event', ...(after === undefined ? {} : { resource_version: after }) }
      for await (const { id, data } of client.events('watch', { query, signal })) {
        ports.setStatus('connected')
        after = data.kind === 'bookmark' ? data.object.resource_version : Number(id)
        const notification = data.kind === 'event' ? await notificationOf(data.object, me, client) : undefined
        if (notification) ports.notify(notification)
      }
    } catch (error) {
      if (signal.aborted) return
      const code = error instanceof ProblemError ? error.code : undefined
      if (code === 'unauthenticated') return ports.setStatus('logged out')
      // The missed events have expired, so continue from now.
      if (code === 'watch_expired') after = undefined
    }
    ports.setStatus('unreachable')
    await sleep(ports.retryMs ?? 3_000, undefined, { signal }).catch(() => undefined)
  }
}

const endings: Readonly<Record<string, string>> = {
  'experiment.succeeded': 'succeeded',
  'experiment.failed': 'failed',
}

/** Users are notified when their experiments succeed or fail, and admins when a node becomes unreachable. */
async function notificationOf(
  event: Event,
  me: User,
  client: Client,
): Promise<DesktopNotification | undefined> {
  const { code, subject, message } = event
  if (code === 'node.unreachable' && me.role === 'admin')
    return { title: 'Node unreachable', body: message, page: '/nodes' }
  const ended = endings[code]
  if (!ended) return undefined
  // It may have been deleted since.
  const experiment = await client
    .call('experiments.get', { params: { experiment: subject.id } })
    .catch(() => undefined)
  if (experiment?.owner !== me.name) return undefined
  return { title: `${experiment.name} ${ended}`, body: message, page: `/experiments/${subject.id}` }
}
