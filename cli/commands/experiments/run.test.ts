import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { runCli, signedInCluster } from '../../testing/run-cli.ts'

let at: Awaited<ReturnType<typeof signedInCluster>>
beforeEach(async () => {
  at = await signedInCluster()
})
afterEach(() => at.remove())
const run = (...options: string[]) =>
  runCli(['run', '--detach', ...options, '--', 'true'], { env: at.env, cwd: at.folder })

describe('the options of `run`', () => {
  it('copies the scheduling options of `run` into the spec', async () => {
    const done = await run(
      ...[
        '--queue',
        'nightly',
        '--priority',
        'low',
        '--no-preemptible',
        '--retries',
        '3',
        '--array',
        '1-8%2',
      ],
      ...[
        '--constraint',
        'label.zone in (a, b)',
        '--prefer',
        'label.disk = nvme',
        '--spread',
        '--team',
        'vision',
      ],
      ...['--loss-policy', 'lease 10 min', '--grace', '1 min', '--gpu-model', 'A100', '--gpu-memory', '40Gi'],
      ...['--disk', '50Gi', '--secret', 's3', '--secret', 'WANDB_API_KEY=ana/wandb'],
    )
    expect(done).toMatchObject({ code: 0, stdout: 'exp-1\n' })
    expect(at.cluster.find('exp-1').spec).toMatchObject({
      queue: 'nightly',
      secrets: [{ name: 's3' }, { name: 'ana/wandb', env: 'WANDB_API_KEY' }],
      priority: 'low',
      preemptible: false,
      retries: { limit: 3 },
      array: { indices: [1, 2, 3, 4, 5, 6, 7, 8], limit: 2 },
      constraints: [{ attribute: 'label.zone', operator: 'in', values: ['a', 'b'] }],
      affinities: [{ attribute: 'label.disk', weight: 50 }],
      placement: 'spread',
      team: 'vision',
      loss_policy: { kind: 'lease', seconds: 600 },
      grace_seconds: 60,
      roles: {
        worker: {
          resources: { gpu: 1, disk: 50 * 1024 ** 3 },
          gpu: { model: 'A100', memory: 40 * 1024 ** 3 },
        },
      },
    })
  })

  it('the CLI runs a single quoted argument as a shell command', async () => {
    const options = { env: at.env, cwd: at.folder }
    await runCli(['run', '--detach', '--', 'echo a; echo b'], options)
    await runCli(['run', '--detach', '--', 'echo', 'a; b'], options)
    const commandOf = (id: string) => at.cluster.find(id).spec.roles['worker']?.command
    expect([commandOf('exp-1'), commandOf('exp-2')]).toEqual([
      ['/bin/sh', '-c', 'echo a; echo b'],
      ['echo', 'a; b'],
    ])
  })

  it('`run` names its invalid options before it contacts the cluster', async () => {
    const done = await run(
      '--array',
      '9-1',
      '--prefer',
      'colour = red',
      '--gpu-memory',
      'lots',
      '--loss-policy',
      'x',
      '--secret',
      'not one',
    )
    expect(done.code).toBe(2)
    expect(done.stderr).toMatch(/--array +expected indices/)
    expect(done.stderr).toMatch(/--prefer +unknown node attribute "colour"/)
    expect(done.stderr).toMatch(/--gpu-memory +expected a size/)
    expect(done.stderr).toMatch(/--loss-policy +expected hold/)
    expect(done.stderr).toMatch(/--secret +expected/)
    expect(at.cluster.agents[0]?.requests).toEqual([])
  })
})
