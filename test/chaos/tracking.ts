import type { Activity } from './activity.ts'
import type { Fleet } from './fleet.ts'

const pointsOf = (batch: number) =>
  Array.from({ length: 20 }, (_, index) => batch * 20 + index).map((step) => ({
    key: 'loss',
    step,
    time: step + 1,
    value: step / 2,
  }))

/** Creates runs, and logs batches of one parameter and 20 metric points. Every node has its own database of them. */
export function tracking(fleet: Fleet): Activity {
  const acknowledged: { id: string; name: string; batches: number[] }[] = []
  return {
    kinds: ['run create', 'run log'],
    async round(number, { send }) {
      const name = `run-${number}`
      const { id } = await send('run create', (client) =>
        client.call('runs.create', {
          body: { project: 'chaos', name },
          headers: { 'idempotency-key': name },
        }),
      )
      const batches: number[] = []
      acknowledged.push({ id, name, batches })
      for (let batch = 0; batch < 8; batch++) {
        const body = { params: { [`p${batch}`]: name }, metrics: pointsOf(batch) }
        await send('run log', (client) => client.call('runs.log', { params: { run: id }, body }))
        batches.push(batch)
      }
    },
    async check() {
      const wrong: string[] = []
      for (const agent of fleet.agents)
        for (const { id, name, batches } of acknowledged) {
          const client = fleet.client(agent)
          const { items } = await client.call('runs.search', { body: { filter: `run_name = '${name}'` } })
          if (items.length !== 1) wrong.push(`${agent.name} has ${items.length} runs named ${name}`)
          const { params } = await client.call('runs.get', { params: { run: id } })
          const csv = await (await client.raw('runs.export', { params: { run: id } })).text()
          const rows = Map.groupBy(
            csv.split('\n').map((line) => line.split(',')),
            ([, step]) => Number(step),
          )
          for (const batch of batches) {
            if (params[`p${batch}`] !== name) wrong.push(`${agent.name} has lost p${batch} of ${name}`)
            for (const { step, value } of pointsOf(batch)) {
              const values =
                rows
                  .get(step)
                  ?.map((row) => Number(row[3]))
                  .join() ?? ''
              if (values !== String(value))
                wrong.push(`${agent.name} has [${values}] at step ${step} of ${name}`)
            }
          }
        }
      return wrong
    },
  }
}
