import { hash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isFinal } from '../../contract/index.ts'
import type { Activity } from './activity.ts'
import type { Fleet } from './fleet.ts'

const maxJobs = 60

/** Submits jobs that write several megabytes, and record the digests outside the cluster. Every file must be downloadable. */
export function outputs(fleet: Fleet): Activity {
  const acknowledged = new Map<string, string>()
  const ledgerOf = (name: string) => join(fleet.folder, `${name}.sums`)
  return {
    kinds: ['output job submit'],
    async round(number, { send, pause }) {
      const name = `outputs-${number}`
      // The pause lets a fault come between the writing and the saving.
      const command = `put() { (cd $1 && head -c $3 /dev/urandom > $2 && sha256sum $2 >> ${ledgerOf(name)}); }
        put . model.pt 3000000; put ~ scores.bin 1500000; put .. step 100; sleep 4`
      const body = { name, command, resources: 'cpu=0.1, memory=16Mi' }
      const { id } = await send('output job submit', (client) =>
        client.call('experiments.create', { body, headers: { 'idempotency-key': name } }),
      )
      acknowledged.set(name, id)
      // A long run must not fill the small disks by itself.
      await pause(number < maxJobs ? 4000 : 60_000)
    },
    async check() {
      const client = fleet.client(await fleet.leader(), 30_000)
      const wrong: string[] = []
      for (const [name, experiment] of acknowledged) {
        const { state, tasks } = await client.call('experiments.get', { params: { experiment } })
        const unsaved = tasks[0]?.unsaved?.[0]?.attempt
        const ledger = (await readFile(ledgerOf(name), 'utf8').catch(() => '')).split('\n').filter(Boolean)
        if (ledger.length && !isFinal(state)) wrong.push(`${name} is still ${state}`)
        if (state === 'Succeeded' && unsaved) wrong.push(`${name} has succeeded with unsaved files`)
        for (const [digest, path = ''] of ledger.map((line) => line.split('  '))) {
          const params = { experiment, task: 'worker-0', path }
          const found = await client
            .raw('experiments.artifact', { params, query: { unsaved } })
            .catch(() => client.raw('experiments.artifact', { params }))
            .then(async (response) => hash('sha256', await response.bytes()), String)
          if (found !== digest) wrong.push(`${name} (${state}) has lost ${path}: ${found}`)
        }
      }
      return wrong
    },
  }
}
