import type Docker from 'dockerode'
import { eventually } from './agents.ts'
import type { Site } from './site.ts'

/** The site's engines as a Docker Swarm whose three members are all managers. */
export interface Swarm {
  /** Create a service, over HTTP on the engine's socket; resolves when it is accepted. */
  submit(
    at: number,
    name: string,
    command: string,
    options?: { completions?: number; timeoutMs?: number },
  ): Promise<void>
  remove(at: number, name: string): Promise<void>
  leader(): Promise<number>
  /** Resolves when all three are managers in good health; may restart engines for that. */
  ready(): Promise<void>
}

interface SwarmNode {
  readonly ManagerStatus?: { readonly Leader?: boolean; readonly Addr: string; readonly Reachability: string }
  readonly Status: { readonly State: string }
}

export async function formSwarm(site: Site): Promise<Swarm> {
  const { places, image } = site
  const docker = (at: number) => places[at]?.engine.docker as Docker
  const address = (at: number) => `${places[at]?.host.address}:2377`
  await docker(0).swarmInit({ ListenAddr: address(0), AdvertiseAddr: address(0) })
  const { JoinTokens } = (await docker(0).swarmInspect()) as { JoinTokens: { Manager: string } }
  for (const at of [1, 2])
    await docker(at).swarmJoin({
      ListenAddr: address(at),
      AdvertiseAddr: address(at),
      RemoteAddrs: [address(0)],
      JoinToken: JoinTokens.Manager,
    })
  const ready = () => makeWhole(site)
  await ready()
  return {
    submit: async (at, name, command, { completions, timeoutMs = 30_000 } = {}) => {
      const abortSignal = AbortSignal.timeout(timeoutMs)
      const service = { ...serviceOf(name, image, command, completions), abortSignal }
      await docker(at)
        .createService(service as never)
        .catch((error: { statusCode?: number }) => {
          // Accepted by a call before, whose answer did not come in time.
          if (error.statusCode !== 409) throw error
        })
    },
    remove: async (at, name) => void (await docker(at).getService(name).remove()),
    ready,
    leader: async () => {
      const leader = (await nodesOf(site)).find((node) => node.ManagerStatus?.Leader)?.ManagerStatus?.Addr
      return places.findIndex((_, at) => address(at) === leader)
    },
  }
}

/** As the first manager that answers sees them; none when none does. */
async function nodesOf({ places }: Site): Promise<SwarmNode[]> {
  for (const { engine } of places) {
    const nodes = await engine.docker.listNodes().catch(() => undefined)
    if (nodes) return nodes as SwarmNode[]
  }
  return []
}

/** The places that the Swarm does not count on. */
async function ailing(site: Site): Promise<number[]> {
  const well = (await nodesOf(site))
    .filter(
      ({ Status, ManagerStatus }) => Status.State === 'ready' && ManagerStatus?.Reachability === 'reachable',
    )
    .map(({ ManagerStatus }) => ManagerStatus?.Addr)
  return site.places.flatMap(({ host }, at) => (well.includes(`${host.address}:2377`) ? [] : at))
}

/** A Swarm has stayed incomplete for minutes after a host came back. The engines that it lacks are restarted then, outside any measure. */
async function makeWhole(site: Site): Promise<void> {
  const whole = (seconds: number) =>
    eventually('the Swarm is whole', async () => (await ailing(site)).length === 0, seconds)
  for (let tries = 0; tries < 2; tries++) {
    if (await whole(45).catch(() => false)) return
    for (const at of await ailing(site)) {
      console.error(`  the Swarm does not count on host ${at + 1}: its engine is restarted`)
      await site.places[at]?.engine.restart()
      await site.starts.follow(at)
    }
  }
  await whole(120)
}

/** As our tasks are: the same limits, the default bridge, one container; a job when it is to end. */
function serviceOf(name: string, image: string, command: string, completions: number | undefined) {
  const limits = { NanoCPUs: 1e9, MemoryBytes: 64 * 1024 ** 2 }
  const job = { ReplicatedJob: { MaxConcurrent: 6, TotalCompletions: completions ?? 1 } }
  return {
    Name: name,
    TaskTemplate: {
      ContainerSpec: { Image: image, Command: ['sh', '-c', command], Init: true, StopGracePeriod: 1e9 },
      Resources: { Limits: limits, Reservations: limits },
      ...(completions === undefined ? {} : { RestartPolicy: { Condition: 'none' } }),
    },
    Mode: completions === undefined ? { Replicated: { Replicas: 1 } } : job,
  }
}
