import { type Message, sameMessage } from '../../contract/messages/catalog.ts'
import { message, render } from '../../contract/messages/cluster.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { every } from '../time/every.ts'
import type { DockerRuntime } from '../node/runtimes/docker/runtime.ts'
import { period } from '../time/time-scale.ts'
import type { AgentContext } from './context.ts'

/**
 * Applies policy changes to the firewall, and restores the rules after a reload has removed them. The returned function
 * gives the reason why they are not enforced, or null.
 */
export function watchFirewall(
  { started, log }: Pick<AgentContext, 'started' | 'log'>,
  cluster: Pick<Cluster, 'onApplied'>,
  docker: DockerRuntime,
): () => Message | null {
  let fault: Message | null = message('network.no_engine')
  const check = () =>
    void docker.enforceFirewall().then(
      (cause) => {
        if (cause && !sameMessage(cause, fault)) log.warn(render(message('network.no_firewall', { cause })))
        fault = cause
      },
      (err: unknown) => log.debug({ err }, 'cannot check the network rules while Docker is down'),
    )
  check()
  started.add(every(period(5000), check), (stop) => stop())
  started.add(
    cluster.onApplied(({ changed }) => changed.has('policy') && check()),
    (stop) => stop(),
  )
  return () => fault
}
