import { afterAll, beforeAll, expect, it } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli } from '../../cli/testing/run-cli.ts'

let served: Served
let env: Record<string, string>
const ids: string[] = []
beforeAll(async () => {
  served = await serve()
  const token = served.world.logIn()
  env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: token }
  const post = async (path: string, body: object) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const answer = await served.fetch(`/api/v2/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    })
    expect(answer.ok, path).toBe(true)
    return (await answer.json()) as { id: string }
  }
  for (const [lr, gain] of [
    ['0.1', 0.5],
    ['0.2', 0.75],
  ] as const) {
    const spec = {
      name: 'net',
      command: `train --lr ${lr} --epochs 3`,
      environment: { image: 'busybox' },
      resources: 'cpu=1, memory=64Mi',
    }
    const { id } = await post('experiments', spec)
    served.world.run(id)
    const points = [1, 2].map((step) => ({ key: 'acc', value: gain * step, step }))
    await post(`experiments/${id}/metrics`, { points: [...points, { key: 'epoch', value: 3, step: 2 }] })
    ids.push(id)
  }
})
afterAll(() => served.close())

it('`experiment compare` shows the parameters and final metrics that differ', async () => {
  const [a = '', b = ''] = ids
  const { stdout, ...ended } = await runCli(['experiment', 'compare', a, b], { env })
  expect(ended).toEqual({ code: 0, stderr: '' })
  const rows = stdout
    .trimEnd()
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
  expect(rows).toEqual([
    [a, b],
    ['--lr', '0.1', '0.2'],
    ['acc', '1', '1.5'],
  ])

  const all = await runCli(['experiment', 'compare', a, b, '--all', '-o', 'json'], { env })
  expect(JSON.parse(all.stdout)).toMatchObject({
    experiments: [{ id: a, name: 'net' }, { id: b }],
    metrics: [
      { name: 'acc', values: ['1', '1.5'], differs: true },
      { name: 'epoch', differs: false },
    ],
  })
})

it('`experiment compare` requires two different experiments', async () => {
  const done = await runCli(['experiment', 'compare', ids[1] ?? '', ids[1] ?? ''], { env })
  expect(done).toMatchObject({ code: 2, stderr: expect.stringContaining('Use IDs') })
})
