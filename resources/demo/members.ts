// Three members who compete for the GPUs. Each of their jobs runs the demo's training script, on the CPU.
import { randomBytes } from 'node:crypto'
import type { ExperimentInput } from '../../contract/index.ts'
import type { Engine } from './engine.ts'
import { uploadProgram } from './experiment.ts'
import type { Fleet } from './fleet.ts'

interface Job {
  readonly user: 'ana' | 'bo' | 'chen'
  readonly name: string
  readonly gpus: number
  readonly seconds: number
  /** Shell text that follows the training command. */
  readonly suffix?: string
  readonly options?: Pick<ExperimentInput, 'priority' | 'timeout'>
}

const epochSeconds = 2

/** These fill six GPUs. `typo` fails, and `too-slow` reaches its time limit. */
export const firstJobs: readonly Job[] = [
  { user: 'chen', name: 'background', gpus: 2, seconds: 70, options: { priority: 'low' } },
  { user: 'ana', name: 'warm-up', gpus: 1, seconds: 16 },
  { user: 'bo', name: 'typo', gpus: 1, seconds: 10, suffix: ' && cat "$SUBMARINE_OUTPUT/metrcis.json"' },
  { user: 'bo', name: 'too-slow', gpus: 1, seconds: 120, options: { timeout: '30s' } },
  { user: 'chen', name: 'seed-check', gpus: 1, seconds: 40 },
  { user: 'bo', name: 'second-try', gpus: 1, seconds: 24 },
  { user: 'chen', name: 'reproduce', gpus: 1, seconds: 70 },
]

/** `deadline` passes the pending jobs. The jobs get longer, because the timeline's view widens as the cluster gets older. */
export const laterJobs: readonly Job[] = [
  { user: 'ana', name: 'deadline', gpus: 2, seconds: 30, options: { priority: 'high' } },
  { user: 'ana', name: 'more-epochs', gpus: 1, seconds: 90 },
  { user: 'bo', name: 'two-gpus', gpus: 2, seconds: 120 },
  { user: 'ana', name: 'thesis', gpus: 1, seconds: 600 },
  { user: 'bo', name: 'long-run', gpus: 1, seconds: 900 },
]

/** Creates the members. Returns a function that submits jobs as their users, and does not wait for them to run. */
export async function createMembers(fleet: Fleet, engine: Engine | undefined) {
  const create = async (name: Job['user']) => {
    const password = randomBytes(18).toString('base64url')
    await fleet.client.call('users.create', { body: { name, password } })
    const client = await fleet.logIn(name, password)
    return { client, ...(await uploadProgram(client, engine, 'train')) }
  }
  const [ana, bo, chen] = await Promise.all([create('ana'), create('bo'), create('chen')])
  const { items: nodes } = await fleet.client.call('nodes.list', {})
  const usable =
    nodes[0]?.inventory?.gpus.filter(({ fault, mig, mig_mode }) => !fault && !mig && !mig_mode) ?? []
  return async (jobs: readonly Job[]): Promise<void> => {
    for (const [seed, { user, name, gpus, seconds, suffix = '', options }] of jobs.entries()) {
      const { client, code, command } = { ana, bo, chen }[user]
      const body = {
        name,
        project: 'practice',
        tags: ['demo'],
        code,
        command: `${command.join(' ')} --seed ${seed} --epochs ${seconds / epochSeconds}${suffix}`,
        env: { EPOCH_SECONDS: String(epochSeconds) },
        resources: `cpu=0.1, memory=128Mi, gpu=${Math.min(gpus, usable.length)}`,
        timeout: `${seconds + 60}s`,
        ...options,
      }
      await client.call('experiments.create', { body })
    }
  }
}
