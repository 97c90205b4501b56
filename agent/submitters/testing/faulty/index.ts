// A plug-in for tests. The job's name selects the fault that `submit` simulates.
import { spawn } from 'node:child_process'
import { writeSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { SubmitterFactory } from '../../../../contract/submitter.ts'

function flood(fd: number, text: string): void {
  const bytes = Buffer.from(text.repeat(10_000))
  for (;;)
    try {
      writeSync(fd, bytes)
    } catch {
      // The pipe is full.
    }
}

const held: Buffer[] = []
const faults: Record<string, () => unknown> = {
  exit: () => process.exit(3),
  uncaught: () => void Promise.reject(new Error('boom')),
  refuse: () => Promise.reject(Object.assign(new Error('No quota.'), { permanent: true })),
  stdout: () => flood(1, 'noise\n'),
  endless: () => flood(3, 'xxxxxxxx'),
  garbage: () => flood(3, 'null\n'),
  unasked: () => flood(3, '{"id":99}\n'),
  memory: () => held.push(Buffer.alloc(300 << 20, 1)),
}

const create: SubmitterFactory = ({ settings, credentials, trustsCredentials, helper }) => {
  if (!settings.url) throw new Error('The setting url is required.')
  const pids = [process.pid, spawn('sleep', ['300']).pid]
  return {
    async check(progress) {
      progress?.('Starting a test job')
      // This outlasts one client request, so the client sees the progress step.
      await delay(2100)
      return [
        {
          name: 'Login',
          status: credentials.token === 'hunter2' ? 'ok' : 'failed',
          detail: `${settings.url}`,
        },
        { name: 'GPUs', status: 'warning', detail: 'No node has a GPU.' },
      ]
    },
    async submit({ name }) {
      await faults[name]?.()
      await delay(300_000)
    },
    observe: async () => [{ name: 'job' }] as never,
    logs: async () => JSON.stringify({ pids, settings, credentials, trustsCredentials, files: helper.files }),
    usage: async () => null,
    stop: async () => undefined,
  }
}
export default create
