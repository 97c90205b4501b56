// Models and training share one fake GPU (test/docker/gpu-host.ts). project/streamer.py simulates all of
// them.
import { once } from 'node:events'
import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { WebSocket } from 'undici'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Experiment } from '../../../contract/index.ts'
import { eventually } from '../../cluster/lab.ts'
import { needs } from '../../setup/needs.ts'
import { nodes, ServingCluster, small } from './cluster.ts'

describe('models and training on one GPU', needs.engine, () => {
  let cluster: ServingCluster

  const options = (name: string) => [
    '--name',
    name,
    '--gpu',
    '1',
    '--mount',
    `${cluster.shared}:/shared:rw`,
    ...small,
  ]
  const train = (name: string, seconds: number) =>
    cluster.cli('run', '--detach', ...options(name), '--', 'python3', 'streamer.py', name, String(seconds))
  const stateOf = async (name: string) =>
    (await cluster.hosts.json<Experiment>('experiment', 'get', name)).state
  const journal = async () =>
    (await readFile(path.join(cluster.shared, 'journal'), 'utf8')).trim().split('\n')
  const stream = (model: string, seconds: number | 'gated', node = 'gpu-1') =>
    cluster.request(node, `/endpoints/admin/${model}/${seconds}`)
  const whole = (model: string) => `data: ${model}\n\ndata: [DONE]\n\n`

  beforeAll(async () => {
    cluster = await ServingCluster.start({ gpu: 'gpu-2' })
    // The second model can start only because the first one yields.
    for (const name of ['a', 'b'])
      await cluster.cli(
        ...['serve', ...options(name), '--code', '.', '--health-path', '/health', '--min-replicas', '0'],
        ...['--yield-idle', '2s', '--yield-busy', '5s', '--', 'python3', 'streamer.py', name],
      )
  }, 300_000)
  afterAll(() => cluster?.stop())

  // https://github.com/mostlygeek/llama-swap/issues/19
  it('shares one GPU between two busy models and a training job without aborting a request', async () => {
    const start = (await journal()).length
    const turns = async () =>
      (await journal()).slice(start).flatMap((line) => /^load (.*)/.exec(line)?.[1] ?? [])
    let isOver = false
    const client = async (model: string, node: string, seconds: number) => {
      while (!isOver) expect(await (await stream(model, seconds, node)).text()).toBe(whole(model))
    }
    // The streams overlap, so a model is never without a request.
    const clients = ['a', 'b'].flatMap((model) => [client(model, 'gpu-1', 1.3), client(model, 'gpu-3', 2)])
    const script = async () => {
      await train('training', 3)
      await eventually(
        'both models have had a turn after the training',
        async () => {
          const all = await turns()
          return (
            isOver || (all.includes('training') && new Set(all.slice(all.indexOf('training'))).size === 3)
          )
        },
        120,
      )
    }
    await Promise.all([...clients, script()].map((one) => one.finally(() => (isOver = true))))
    expect(await stateOf('training')).toBe('Succeeded')
    const lines = (await journal()).slice(start).join('\n')
    expect(lines).not.toContain('conflict')
    // A model that is unloaded before it has answered would be thrashing.
    expect(lines).not.toMatch(/^load [ab]\nload/m)
    expect((await turns()).filter((name) => name === 'training')).toHaveLength(1)
  })

  it("delays a model's requests or returns 503 while a training job uses its GPU", async () => {
    for (const name of ['a', 'b']) await cluster.cli('endpoint', 'scale', name, '--yield-busy', '1h')
    await cluster.cli('endpoint', 'scale', 'a', '--hold-timeout', '3s')
    await train('long', 600)
    await eventually('the training has the GPU', async () => (await journal()).includes('load long'))
    const refused = await stream('a', 0)
    expect([refused.status, refused.headers.get('retry-after')]).toEqual([
      503,
      expect.stringMatching(/^\d+$/),
    ])
    expect(await refused.json()).toMatchObject({ error: { message: expect.stringMatching(/GPU/) } })

    await cluster.cli('endpoint', 'scale', 'a', '--hold-timeout', '5m')
    const held = stream('a', 0)
    await cluster.cli('stop', 'long')
    expect(await (await held).text()).toBe(whole('a'))
  })

  // https://github.com/mostlygeek/llama-swap/issues/236
  it('the serving gateway streams each server-sent event without buffering', async () => {
    const response = await stream('a', 'gated')
    expect([response.headers.get('x-accel-buffering'), response.headers.get('content-encoding')]).toEqual([
      'no',
      null,
    ])
    let text = ''
    for await (const chunk of response.body ?? []) {
      text += Buffer.from(chunk as Uint8Array).toString()
      if (text === 'data: a\n\n') await cluster.request('gpu-3', '/endpoints/admin/a/release')
    }
    expect(text).toBe(whole('a'))
  })

  // https://github.com/jupyterhub/jupyter-server-proxy/issues/248
  it.each(nodes)('proxies a WebSocket through the serving gateway on %s', async (node) => {
    const socket = new WebSocket(`${cluster.gateway(node)}/endpoints/admin/a/echo`, {
      dispatcher: cluster.dispatcher,
      headers: { authorization: `Bearer ${cluster.key}`, origin: 'https://app.example' },
    })
    await once(socket, 'open')
    socket.send(node)
    expect(await once(socket, 'message')).toMatchObject([{ data: node }])
  })

  // https://github.com/mostlygeek/llama-swap/issues/92
  it('a serving endpoint whose model timed out at startup tries again on the next request', async () => {
    expect((await cluster.endpoint('b')).start_seconds).toBeGreaterThanOrEqual(1800)
    const loading = path.join(cluster.shared, 'b.loading')
    await writeFile(loading, '')
    await cluster.cli('endpoint', 'scale', 'b', '--start-timeout', '3s')
    const refused = await stream('b', 0)
    expect([refused.status, await refused.text()]).toEqual([
      503,
      expect.stringContaining('not ready within 3 s'),
    ])

    await rm(loading)
    await cluster.cli('endpoint', 'scale', 'b', '--start-timeout', '30m')
    // A client honours Retry-After.
    await expect
      .poll(async () => (await stream('b', 0)).text(), { interval: 1000, timeout: 60_000 })
      .toBe(whole('b'))
  })
})
