/** DOUBLE of a busy cluster, for measurements: 20 nodes of 8 GPUs, 5,000 experiments, a task that writes without pause. */
import { experiments, log, nodes } from './double-cluster.ts'
import { nodeOf, pastExperiments } from './double-data.ts'

export function grow(): void {
  const [model] = nodes.values()
  const gpus = model?.inventory?.gpus ?? []
  for (let at = 0; at < 20; at++) {
    const node = nodeOf(0, `gpu-${String(at + 1).padStart(2, '0')}`)
    const eight = Array.from({ length: 8 }, (_, card) => ({
      ...gpus[0]!,
      index: card,
      uuid: `GPU-${at}-${card}`,
    }))
    const inventory = node.inventory && { ...node.inventory, gpus: eight }
    nodes.set(`node-${at + 1}`, { ...node, id: `node-${at + 1}`, member: at + 1, inventory })
  }
  const past = pastExperiments().filter(({ id }) => id !== 'exp-live')
  for (let at = 0; experiments.size < 5000; at++) {
    const one = past[at % past.length]!
    const id = `exp-${at}-load`
    const tasks = one.tasks.map((task) => ({ ...task, id: `${id}-worker-0`, workload: id }))
    experiments.set(id, { ...one, id, name: `${one.name}-${at}`, tasks })
  }
}

/** So many lines a second, evenly. */
export function flood(id: string, perSecond: number, seconds: number): void {
  const begun = performance.now()
  let written = 0
  const timer = setInterval(() => {
    const due = Math.min(seconds, (performance.now() - begun) / 1000) * perSecond
    while (written < due) log(id, `step ${++written} loss \u001b[36m${(1 / written).toFixed(6)}\u001b[0m`)
    if (written >= perSecond * seconds) clearInterval(timer)
  }, 20)
}
