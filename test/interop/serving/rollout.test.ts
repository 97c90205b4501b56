// Updates and failures under load from wrk. The replicas run the shipped Python server with project/version.py.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Node } from '../../../contract/index.ts'
import { eventually } from '../../cluster/lab.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { nodes, ServingCluster, small } from './cluster.ts'
import { connections, type Load, underLoad } from './wrk.ts'

const invocations = '/endpoints/admin/app/invocations'

describe('an endpoint under load', allOf(needs.engine, commands('wrk')), () => {
  let cluster: ServingCluster

  const serve = (model: string, ...more: string[]) => [
    'serve',
    model,
    '--name',
    'app',
    '--script',
    'version.py',
    ...small,
    ...more,
  ]
  const load = (node: string, action: Parameters<typeof underLoad>[2]) =>
    underLoad(cluster.gateway(node) + invocations, cluster.key, action)
  const outcomes = ({ answers, broken }: Load) => [
    ...Object.keys(answers).sort(),
    ...(broken ? [`${broken} broken`] : []),
  ]

  /** Sends requests in parallel with wrk's, and returns their predictions or errors. */
  const predictions = (node: string, count: number) =>
    Promise.all(
      Array.from({ length: count }, async () => {
        const response = await cluster.request(node, invocations, { json: { inputs: [1] } })
        const body = (await response.json()) as { predictions?: string }
        return body.predictions ?? JSON.stringify(body)
      }),
    )
  const onlyRevision = (revision: number) =>
    eventually(`only revision ${revision} has replicas`, async () => {
      const { replicas, stable_revision } = await cluster.endpoint('app')
      const active = replicas.filter(({ state }) => state !== 'stopped' && state !== 'failed')
      return stable_revision === revision && active.every((one) => one.revision === revision)
    })

  beforeAll(async () => {
    cluster = await ServingCluster.start()
    for (const version of ['one', 'two', 'three', 'broken']) {
      const file = path.join(cluster.hosts.directory, 'weights.txt')
      await writeFile(file, version)
      await cluster.cli('model', 'register', 'app', '--from', file)
    }
    await cluster.cli('model', 'alias', 'app@1', 'champion')
    await cluster.cli(...serve('app@champion', '--replicas', '2'))
  }, 300_000)
  afterAll(() => cluster?.stop())

  it('an endpoint switches model versions with no failed request when its model alias is reassigned', async () => {
    const result = await load('gpu-1', async (saw) => {
      await cluster.cli('model', 'alias', 'app@2', 'champion')
      await saw('two')
      await onlyRevision(2)
    })
    expect(outcomes(result)).toEqual(['one', 'two'])
  })

  it("shifts an endpoint's canary traffic from 10% to 100% with no failed request", async () => {
    const result = await load('gpu-2', async () => {
      await cluster.cli(...serve('app@3', '--canary', '10'))
      const sample: string[] = []
      while (sample.length < 600) sample.push(...(await predictions('gpu-2', 20)))
      // The bounds are five standard deviations from 60.
      expect(sample.filter((one) => one === 'three').length).toSatisfy(
        (count: number) => count > 23 && count < 97,
      )
      await cluster.cli('endpoint', 'canary', 'app', '50')
      await cluster.cli('endpoint', 'promote', 'app')
      await onlyRevision(3)
      expect(new Set(await predictions('gpu-2', 40))).toEqual(new Set(['three']))
    })
    expect(outcomes(result)).toEqual(['three', 'two'])
  })

  it('a serving endpoint keeps its old revision when the new revision fails to start', async () => {
    const refusal = async (args: string[]) => {
      const { code, stderr } = await cluster.attempt(args)
      expect(code, stderr).not.toBe(0)
      return stderr
    }
    const result = await load('gpu-3', async () => {
      expect(await refusal(serve('app@4'))).toMatch(
        /error: .*ValueError: the weights have the wrong shape.*\n.*Revision 3 keeps serving/,
      )
      const neverReady = ['serve', '--name', 'app', '--start-timeout', '3s', ...small, '--', 'sleep', '600']
      expect(await refusal(neverReady)).toMatch(/error: .*not ready within 3 s.*\n.*Revision 3 keeps serving/)
      await cluster.cli('endpoint', 'scale', 'app', '--start-timeout', '30m')
      expect(await refusal(serve('app@9'))).toMatch(/app@9|no version or alias 9/)
      expect(await refusal(serve('nothing'))).toMatch(/nothing.* not found/)
      expect(await refusal(serve('./nothing.gguf'))).toContain('no such file')
    })
    expect(outcomes(result)).toEqual(['three'])
  })

  it('fails no request while an endpoint is rolled back', async () => {
    const result = await load('gpu-1', async (saw) => {
      await cluster.cli('endpoint', 'rollback', 'app', '--to', '2')
      await saw('two')
      await onlyRevision((await cluster.endpoint('app')).revision)
    })
    expect(outcomes(result)).toEqual(['three', 'two'])
  })

  it('serves every endpoint request when the leader is killed', async () => {
    const leader = (await cluster.leader()) ?? ''
    const [entry = '', host = ''] = nodes.filter((node) => node !== leader)
    await cluster.cli(...serve('app@1', '--constraint', `node = ${host}`))
    await onlyRevision((await cluster.endpoint('app')).revision)
    const result = await load(entry, async () => {
      expect([await cluster.leader(), ...new Set(await cluster.nodesOf('app'))]).toEqual([leader, host])
      await cluster.hosts.killAgent(leader)
      const during = predictions(entry, 20)
      await eventually('the old leader is unreachable', async () => {
        return (await cluster.hosts.json<Node>('node', 'get', leader)).liveness === 'unreachable'
      })
      expect(new Set(await during)).toEqual(new Set(['one']))
    })
    expect(outcomes(result)).toEqual(['one'])
    cluster.hosts.restartAgent(leader)
    await eventually('the old leader is back', async () => {
      return (await cluster.hosts.json<Node>('node', 'get', leader)).liveness === 'ready'
    })
  })

  it("fails only requests in flight when a replica's node is destroyed, and replaces the replica", async () => {
    await cluster.cli(...serve('app@2', '--replicas', '2'))
    await onlyRevision((await cluster.endpoint('app')).revision)
    await eventually('two replicas are ready', async () => (await cluster.nodesOf('app')).length === 2)
    const [victim = '', survivor] = await cluster.nodesOf('app')
    expect(victim).not.toBe(survivor)
    const entry = await cluster.nodeWithout('app')
    let later: string[] = []
    const { answers, broken } = await load(entry, async () => {
      await cluster.hosts.machine(victim).host.unplug()
      // These requests start after the node is gone, but before it is marked unreachable.
      ;[later] = await Promise.all([predictions(entry, 40), cluster.hosts.destroy(victim)])
      await eventually('the replica is replaced', async () => {
        const ready = await cluster.nodesOf('app')
        return ready.length === 2 && !ready.includes(victim)
      })
    })
    const { two, ...errors } = answers
    expect(two).toBeGreaterThan(0)
    // The gateway had at most one connection to the node for each of wrk's. Only a request on one of them may fail.
    const failed = [broken, ...Object.values(errors), later.filter((one) => one !== 'two').length]
    expect(failed.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(connections)
    expect(new Set(await predictions(entry, 20))).toEqual(new Set(['two']))
  })

  it('keeps serving an endpoint while the cluster has no leader', async () => {
    const [entry = ''] = await cluster.nodesOf('app')
    for (const node of cluster.hosts.names) if (node !== entry) await cluster.hosts.killAgent(node)
    const impatient = { ...cluster.hosts.env, SUBMARINE_PATIENCE_SECONDS: '3' }
    expect((await cluster.attempt(['endpoint', 'api-key', 'create', 'late'], impatient)).code).toBe(6)
    expect(new Set(await predictions(entry, 20))).toEqual(new Set(['two']))
  })
})
