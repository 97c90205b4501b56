import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { identify, isAlive, type ProcessId } from '../../agent/node/host/proc.ts'
import { findNode } from '../../cli/pinned-node.js'
import type { Client } from '../../contract/index.ts'
import { eventually } from '../cluster/lab.ts'
import type { Fleet } from './fleet.ts'

/** Takes more than half of a node's memory. The runners use up this team's quota, so its other experiments stay pending. */
export const large = { team: 'runners', resources: { cpu: 0.25, memory: '2100Mi' } }

const loggingTask = join(import.meta.dirname, 'logging-task.ts')

interface Run {
  readonly id: string
  /** The file to which the program appends its PID at each start. */
  readonly file: string
  readonly process: ProcessId
}

/** One long-running experiment per node, which records each start of its program, and logs to its run. */
export class Runners {
  /** The number of steps that the tasks have logged, after `lostData`. */
  acknowledged = 0
  readonly #runs: readonly Run[]

  private constructor(runs: readonly Run[]) {
    this.#runs = runs
  }

  static async start(fleet: Fleet): Promise<Runners> {
    const dir = join(fleet.folder, 'starts')
    await mkdir(dir)
    const client = fleet.client(await fleet.leader())
    const { team, resources } = large
    // The admin is no member, because the quota would then apply to all of the admin's other work.
    await client.call('teams.put', { params: { team }, body: {} })
    const limits = { cpu: resources.cpu * fleet.agents.length }
    await client.call('quotas.put', { params: { subject: `team:${team}` }, body: { limits } })
    const runs: Run[] = []
    for (const agent of fleet.agents) {
      const file = join(dir, agent.name)
      const script = `echo "$$" >> ${file}; exec ${findNode()} ${loggingTask} ${file}.steps ${file}.stop`
      const body = {
        name: `runs-${agent.name}`,
        command: ['sh', '-c', script],
        ...large,
      }
      const { id } = await client.call('experiments.create', { body })
      const isRunning = async () =>
        (await client.call('experiments.get', { params: { experiment: id } })).state === 'Running' &&
        (await startsIn(file)).length > 0
      await eventually(`${body.name} runs`, isRunning)
      const process = identify((await startsIn(file))[0] ?? 0)
      if (!process) throw new Error(`${body.name} is not there any more`)
      runs.push({ id, file, process })
    }
    return new Runners(runs)
  }

  /** Reports each experiment that has exited, started twice, or is not shown as running. */
  async faults(fleet: Fleet): Promise<string[]> {
    const client = fleet.client(await fleet.leader())
    const wrong: string[] = []
    for (const { id, file, process } of this.#runs) {
      const starts = await startsIn(file)
      if (starts.length !== 1) wrong.push(`${id} was started ${starts.length} times`)
      if (!isAlive(process)) wrong.push(`the process of ${id} is gone`)
      const { state, tasks } = await client.call('experiments.get', { params: { experiment: id } })
      const attempt = tasks[0]?.attempt
      if (state !== 'Running' || attempt !== 1) wrong.push(`${id} is ${state} at attempt ${attempt}`)
    }
    return wrong
  }

  /** Ends the logging, and reports acknowledged data that an agent has lost or stored twice. */
  async lostData(fleet: Fleet): Promise<string[]> {
    const wrong: string[] = []
    for (const { file } of this.#runs) await writeFile(`${file}.stop`, '')
    for (const { id, file } of this.#runs) {
      const lines = async () => (await readFile(`${file}.steps`, 'utf8')).trim().split('\n')
      await eventually(`${id} has stopped logging`, async () => (await lines()).at(-1) === 'done')
      const steps = (await lines()).length - 1
      this.acknowledged += steps
      for (const agent of fleet.agents) {
        let found: string | undefined
        const check = () => differenceIn(fleet.client(agent, 30_000), id, steps).catch(String)
        // A backlog may still be on its way.
        await eventually('the run is complete', async () => !(found = await check())).catch(() =>
          wrong.push(`the run of ${id} on ${agent.name} ${found}`),
        )
      }
    }
    return wrong
  }
}

/** Describes how an experiment's run differs from what `logging-task.ts` has logged in so many steps. */
async function differenceIn(client: Client, experiment: string, steps: number): Promise<string | undefined> {
  const [run] = (await client.call('runs.search', { body: { experiment } })).items
  if (!run) return 'is missing'
  const params = { run: run.id }
  const csv = await (await client.raw('runs.export', { params })).text()
  const rows = csv.trim().split('\n').slice(1)
  if (rows.length !== steps || rows.some((row, step) => row !== `"loss",${step},${step + 1},${step / 2}`))
    return `has ${rows.length} points, which are not the ${steps} acknowledged ones`
  if (run.tags['step'] !== String(steps - 1 - ((steps - 1) % 10)))
    return `has the old tag ${run.tags['step']}`
  for (let step = 0; step < steps; step += 100) {
    const file = await client.raw('runs.download', { params, query: { path: String(step) } })
    if ((await file.text()) !== `step ${step}`) return `has lost the file ${step}`
  }
  return undefined
}

const startsIn = async (file: string): Promise<number[]> =>
  (await readFile(file, 'utf8').catch(() => '')).split('\n').filter(Boolean).map(Number)
