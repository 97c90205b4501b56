import { randomInt } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { GiB, type World } from '../agent/api/testing/world.ts'
import { usage } from '../renderer/testing/objects.ts'

const gpusOf = (node: string) => Array.from({ length: 8 }, (_, index) => `GPU-${node}-${index}`)

/** Reports new usage for every node. */
export function heartbeat(world: World): void {
  for (const { id, gpus: uuids } of world.log.state.nodes.values()) {
    const percent = randomInt(101)
    const gpu = { utilization_percent: percent, memory_used: 40 * GiB, temperature_c: 68, power_w: 262 }
    const gpus = uuids.map((uuid) => ({ uuid, ...gpu }))
    const now = usage({ at: new Date().toISOString(), cpu_percent: percent, gpus })
    world.log.liveness.set(id, { liveness: 'ready', silent_ms: 0, usage: now })
  }
  world.cluster.peers.beat()
}

/** Grows the cluster to 20 nodes with 8 GPUs each, and 5,000 experiments of which 160 are running. */
export function grow(world: World): void {
  for (let at = 1; at <= 20; at++) {
    if (at > world.agents.length) world.join(`host-${at}`, `10.0.0.${at}:7460`)
    const gpuIds = gpusOf(`node-${at}`)
    const gpu = { vendor: 'nvidia', model: 'A100', memory: 80 * GiB } as const
    world.report(`node-${at}`, { gpuIds, gpus: gpuIds.map((uuid, index) => ({ uuid, index, ...gpu })) })
  }
  for (let at = 5000; at > 0; at--) {
    const [task] = world.submit(`exp-${at}`, { gpu: at > 160 ? 0 : 1 })
    world.run(`exp-${at}`, `node-${(at % 20) + 1}`)
    if (at > 160) world.finish(task!)
  }
}

/** Writes to the log of an experiment's task at an even rate. */
export async function flood(world: World, id: string, perSecond: number, seconds: number): Promise<void> {
  const key = { task: `${id}-worker-0`, attempt: 1, kind: 'log' } as const
  const start = performance.now()
  for (let written = 0; written < perSecond * seconds; await pause(20)) {
    const due = Math.min(seconds, (performance.now() - start) / 1000) * perSecond
    const t = new Date().toISOString()
    while (written < due)
      await world.streams.append(key, [{ t, s: 'o', l: `step ${++written} loss \u001b[36m0.5\u001b[0m` }])
  }
}
