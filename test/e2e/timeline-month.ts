import { createNodes } from '../../agent/api/cluster/nodes.ts'
import { GpuLab } from '../../agent/api/testing/gpu-lab.ts'
import type { World } from '../../agent/api/testing/world.ts'
import { day, hour, submission } from '../../agent/cluster/testing/replica.ts'
import type { LoadQuery, NodeLoad } from '../../contract/index.ts'

const users = ['ana', 'bo', 'chen', 'dara', 'emil', 'farah', 'goran']
const names = ['llama-sft', 'unet', 'vit-base', 'whisper', 'dpo', 'diffusion', 'eval']

/** A repeatable month of jobs on every node of a world, with the load that they caused. */
export class Month {
  /** Summed here, independently of the agent. */
  gpuHours = 0
  jobs = 0
  #seed = 7
  readonly #uses = new Map<string, { start: number; end: number; load: number }[]>()

  /** Runs the jobs of the 30 days before `world.now`. The last ones are still running, and one is pending. */
  run(world: World): void {
    const { now } = world
    const lab = new GpuLab(world)
    for (const user of users) world.addUser(user)
    for (const agent of world.agents) {
      const { node } = agent.self
      const load = (query: LoadQuery) => this.load(node, query, now)
      createNodes(world.deps(agent, { load }), { note: async () => undefined })
      for (const gpus of [[0, 1, 2, 3], [4, 5], [6]]) this.#fill(world, lab, node, gpus, now)
    }
    for (const share of [0.5, 0.25]) this.#fill(world, lab, 'node-1', [7], now, share)
    world.now = now
    lab.reserve('course', ['node-2'], 3, 40)
    lab.do(submission('next', { name: 'pretrain', owner: 'chen', gpu: 8, timeout_seconds: 8 * 3600 }))
  }

  async load(node: string, { from = 0, to = 0 }: LoadQuery, now: number): Promise<NodeLoad> {
    const every_seconds = to - from > 2 * 86_400 ? 3600 : 300
    const points: NodeLoad['points'] = []
    for (let at = from; at < Math.min(to, now / 1000); at += every_seconds) points.push([at, 0, 0, 0])
    const gpus = Array.from({ length: 8 }, (_, index) => {
      const uses = this.#uses.get(`${node}/${index}`) ?? []
      const loadAt = (ms: number) => uses.find(({ start, end }) => start <= ms && ms < end)?.load ?? 0
      return [`${node}/${index}`, points.map(([at]) => loadAt(at * 1000) * (1 - this.#random() / 8))] as const
    })
    return { every_seconds, points, gpus: Object.fromEntries(gpus) }
  }

  #fill(world: World, lab: GpuLab, node: string, gpus: number[], now: number, share?: number): void {
    let trials = 0
    let user = 0
    for (world.now = now - 30 * day; world.now < now;) {
      if (trials) trials--
      else {
        user = Math.floor(this.#random() * users.length)
        if (gpus[0] === 6 && this.#random() < 0.15) trials = 30
      }
      const id = `exp-${++this.jobs}`
      const start = world.now
      const end =
        start + 60_000 * Math.ceil(trials ? 2 + 13 * this.#random() : 60 + 2400 * this.#random() ** 2)
      // The first node is the first to become free.
      const timeout_seconds = (Math.min(end, now) - start) / 1000 + (node === 'node-1' ? 1 : 2 + user) * 3600
      lab.start(id, node, gpus, {
        owner: users[user]!,
        name: names[user]!,
        timeout_seconds,
        ...(share && { share }),
      })
      this.gpuHours += ((share ?? gpus.length) * (Math.min(end, now) - start)) / hour
      const use = { start, end, load: this.#random() < 0.2 ? 3 : 100 - 60 * this.#random() ** 2 }
      for (const uuid of gpus.map((index) => `${node}/${index}`))
        this.#uses.set(uuid, [...(this.#uses.get(uuid) ?? []), use])
      if (end >= now) return
      world.now = end
      lab.end(id)
      lab.do(this.jobs % 50 ? { type: 'workloads.archive', ids: [id] } : { type: 'workload.delete', id })
      if (!trials) world.now += 60_000 * Math.floor(600 * this.#random() ** 3)
    }
  }

  #random(): number {
    this.#seed = (this.#seed * 48_271) % 0x7fffffff
    return this.#seed / 0x7fffffff
  }
}
