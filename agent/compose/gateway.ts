import { join } from 'node:path'
import { every } from '../time/every.ts'
import type { Connector } from '../gateway/connect.ts'
import { Gateway, type GatewayDeps } from '../gateway/gateway.ts'
import { GatewayListener } from '../gateway/listener.ts'
import { type PortForwardDeps, PortForwards } from '../gateway/port-forward.ts'
import { SessionGateway, type SessionGatewayDeps } from '../gateway/sessions/gateway.ts'
import { passKeys } from '../gateway/sessions/pass-keys.ts'
import type { AgentPorts } from '../node/watch/agent-ports.ts'
import { secureContext } from '../peers/listener.ts'
import { siteCertificate } from '../pki/site-certificate.ts'
import { portTaken } from '../net/port-check.ts'
import type { AgentContext } from './context.ts'
import type { Wire } from './peers.ts'
import { PortHolder } from '../gateway/port-holder.ts'
import { isSystemdService } from '../daemon/host-shutdown.ts'

/** Creates the gateway. `listen` opens its ports. */
export function openGateway(
  context: AgentContext,
  { held, gate, listener: { expected } }: Wire,
  connector: Connector,
  deps: Omit<GatewayDeps, 'lend'> & PortForwardDeps & SessionGatewayDeps,
) {
  const { options, address, started, log } = context
  const sessions = new SessionGateway({
    ...deps,
    ...passKeys(deps.cluster, deps, () => held.credentials.key),
  })
  const site = siteCertificate(deps.cluster, deps.open, (err) =>
    log.warn({ err }, 'cannot load the TLS certificate'),
  )
  const gateway = new Gateway({ ...deps, lend: connector.lend })
  connector.serveDirect(expected, gateway.thread)
  const listener = started.add(
    new GatewayListener(gateway, sessions, new PortForwards(deps), site.pemFor),
    (it) => it.close(0),
  )
  started.add(
    every(30_000, () => void site.refresh()),
    (stop) => stop(),
  )
  const tls = () => secureContext(held.credentials)
  gate.selectCertificate = site.select
  gate.renewed = () => listener.reload(tls())
  const listen = async (ports: AgentPorts) => {
    const holder = await openPortHolder(context)
    const failed = (option: string) => (error: unknown) => {
      throw portTaken(error, option)
    }
    await ports
      .open(address.gatewayPort, () => listener.listen(address.host, address.gatewayPort, tls(), holder))
      .catch(failed('--gateway-port'))
    address.gatewayPort ||= listener.ports.tls
    const forSessions = () =>
      listener.listenForSessions((port, err) => {
        log.warn({ err, port }, 'cannot open the port of a session')
        void ports.reclaim(port)
      })
    started.add(every(5000, forSessions), (stop) => stop())
    started.add(
      deps.cluster.onApplied(({ changed }) => changed.has('workloads') && forSessions()),
      (stop) => stop(),
    )
    const plain = options.httpLoopback && options.gatewayPort !== 0 ? options.httpLoopback + 1 : 0
    if (options.httpLoopback !== undefined)
      await ports.open(plain, () => listener.listenLoopback(plain)).catch(failed('--http-loopback'))
    forSessions()
    holder?.closeUnused()
  }
  return { listener, listen, thread: gateway.thread }
}

/** Takes over the previous agent's ports. Returns undefined if no service would restart this agent. */
async function openPortHolder({ folder, started, log }: AgentContext) {
  const service = process.env['SUBMARINE_SUPERVISOR'] ?? ((await isSystemdService()) ? 'systemd' : undefined)
  if (!service) return undefined
  const holder = new PortHolder({ path: join(folder.folders.node, 'ports.sock'), service, log })
  await started.add(holder, (it) => it.release()).inherit()
  return holder
}
