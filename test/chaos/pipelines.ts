import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Client } from '../../contract/index.ts'
import type { Activity } from './activity.ts'
import type { Fleet } from './fleet.ts'

/** Submits pipelines whose second step copies the output of the first. Each step records its starts outside the cluster. */
export function pipelines(fleet: Fleet): Activity {
  const acknowledged = new Map<string, string>()
  const startsOf = (pipeline: string, step: string) => join(fleet.folder, `${pipeline}.${step}`)
  return {
    kinds: ['pipeline submit'],
    async round(number, { send, pause }) {
      const name = `pipeline-${number}`
      const step = (step: string, command: string, needs: string[] = []) => ({
        name: step,
        needs,
        command: `echo $SUBMARINE_EXPERIMENT_ID $SUBMARINE_ATTEMPT >> ${startsOf(name, step)}; ${command} > $SUBMARINE_OUTPUT/result`,
      })
      const steps = [
        step('first', `echo ${name}`),
        step('second', 'cat $SUBMARINE_INPUTS/first/result', ['first']),
      ]
      // A step fails if its disk is full.
      const body = { name, type: 'pipeline', steps, retries: 5, resources: 'cpu=0.1, memory=16Mi' }
      const { id } = await send('pipeline submit', (client) =>
        client.call('experiments.create', { body, headers: { 'idempotency-key': name } }),
      )
      acknowledged.set(name, id)
      await pause(8000)
    },
    async check() {
      const client = fleet.client(await fleet.leader())
      const wrong: string[] = []
      for (const [name, experiment] of acknowledged) {
        const { state } = await client.call('experiments.get', { params: { experiment } })
        const { items } = await client.call('experiments.children', { params: { experiment } })
        if (state === 'Failed') await resume(client, experiment, items)
        if (state !== 'Succeeded') wrong.push(`${name} is ${state}: ${JSON.stringify(items)}`)
        for (const { id, name: step } of state === 'Succeeded' ? items : []) {
          const starts = (await readFile(startsOf(name, step), 'utf8')).trim().split('\n')
          if (new Set(starts).size < starts.length || starts.some((line) => !line.startsWith(`${id} `)))
            wrong.push(`${name}.${step} was created or started twice: ${starts.join(', ')}`)
          const params = { experiment: id ?? '', task: 'worker-0', path: 'result' }
          const output = await (await client.raw('experiments.artifact', { params })).text()
          if (output !== `${name}\n`) wrong.push(`${name}.${step} has the output "${output}"`)
        }
      }
      return wrong
    },
  }
}

/** Does what a user would after a full disk: saves a step's unsaved files, and then continues. Other failures stay. */
async function resume(
  client: Client,
  experiment: string,
  steps: readonly { id: string | null; state: string | null }[],
) {
  const failed = steps.find(({ state }) => state === 'Failed')?.id
  if (failed) await client.call('experiments.save', { params: { experiment: failed } })
  else await client.call('experiments.retry', { params: { experiment }, body: {} })
}
