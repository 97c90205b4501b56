// Suspension on a real driver.
import assert from 'node:assert/strict'
import type { Endpoint } from '../../contract/kinds/endpoint.ts'
import { type Check, figure, succeeded, whileServing } from './checks.ts'
import { eventually, type Server } from './server.ts'

async function untilTested(server: Server): Promise<void> {
  const { code, message } = await eventually("the node's test", async () => {
    const { suspension } = await server.node()
    return suspension?.code === 'untested' ? undefined : suspension
  })
  assert.equal(code, 'suspends', message)
}

/** Preempts a job once it has its GPU, and returns its log, and when the GPU was free again in seconds since 1970. */
async function interrupted(server: Server, command: string) {
  await untilTested(server)
  const id = await server.submit('--gpu 1 --priority low', command)
  await server.holding(id)
  const urgent = await server.submit('--gpu 1 --priority high --memory 4Gi', 'python3 hold.py 1024 0')
  await server.later('the preemption', async () =>
    (await server.ok('experiment', 'events', id)).includes('experiment.preempted'),
  )
  const freeAt = figure(succeeded(await server.ended(urgent)).text, 'end')
  const { text } = succeeded(await server.ended(id))
  assert.equal((await server.job(id)).tasks[0]?.attempt, 1, await server.ok('experiment', 'events', id))
  return { text, freeAt }
}

const sameWeights = (kind: string, needs: string[] = []): Check => ({
  needs,
  async run(server) {
    const command = `python3 same_weights.py ${kind}`
    const weightsIn = ({ text }: { text: string }) => /^weights (\w+)/m.exec(text)?.[1]
    const expected = weightsIn(succeeded(await server.run('--gpu 1', command)))
    assert.ok(expected)
    assert.equal(weightsIn(await interrupted(server, command)), expected)
    return ''
  },
})

export const suspensionChecks: Readonly<Record<string, Check>> = {
  'suspend-pinned': sameWeights('pinned'),
  'suspend-compiled': sameWeights('compiled'),
  'suspend-jax': sameWeights('jax', ['jax']),

  // The suite has no JupyterLab, and a session resumes in the same way as a job.
  'suspend-10-gib': {
    async run(server) {
      const script = `import time, torch
data = torch.ones(10 * 2**30, dtype=torch.uint8, device="cuda"); print("holding", flush=True); last = time.time()
while data[-1].item() == 1 and time.time() - last < 3: last = time.time(); time.sleep(0.1)
print("back", time.time(), "sum", int(data.view(torch.int64).eq(0x0101010101010101).all()))`
      const { text, freeAt } = await interrupted(server, `python3 -c '${script}'`)
      const seconds = figure(text, 'back') - freeAt
      assert.equal(figure(text, 'sum'), 1)
      assert.ok(seconds <= 10, `10 GiB were back after ${seconds} s.`)
      return `10 GiB were back ${seconds.toFixed(1)} s after the other job's last line`
    },
  },

  'suspend-model': {
    needs: ['transformers', 'fastapi', 'uvicorn', 'openai'],
    async run(server) {
      await untilTested(server)
      return whileServing(server, '--gpu 1 --min-replicas 0 --idle-timeout 10s', async (expected) => {
        const replica = async () => (await server.json<Endpoint>('endpoint', 'get', 'chat')).replicas[0]
        const { created_at = '', ready_at } = (await replica()) ?? {}
        const start = (Date.parse(ready_at ?? '') - Date.parse(created_at)) / 1000
        await eventually('the suspension', async () => (await replica())?.state === 'suspended')
        const began = performance.now()
        const body = JSON.stringify({ prompt: 'w1 w2 w3', max_tokens: 8, temperature: 0 })
        const answer = await server.ok(
          'endpoint',
          'call',
          'chat',
          '--path',
          '/v1/completions',
          '--data',
          body,
        )
        const wake = (performance.now() - began) / 1000
        const figures = `the model starts in ${start.toFixed(1)} s, and wakes and answers in ${wake.toFixed(1)} s`
        assert.ok(answer.includes(expected), answer)
        assert.ok(5 * wake <= start, figures)
        return figures
      })
    },
  },
}
