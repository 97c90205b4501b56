// Real scikit-learn, ONNX Runtime, MLflow and Triton client, from a training run to predictions.
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { allOf, commands, needs, outside } from '../../setup/needs.ts'
import { ServingCluster } from './cluster.ts'
import { buildPythonImage, pythonBin, pythonImage } from './programs.ts'

const bin = (needs.engine.skip ? undefined : pythonBin()) ?? ''

describe('classical models', allOf(needs.engine, commands('curl'), outside(!!bin, 'PyPI')), () => {
  const environment = path.dirname(bin)
  const options = ['--image', pythonImage, '--mount', `${environment}:${environment}`]
  let cluster: ServingCluster
  let expected: { flowers: number[][]; classes: number[] }

  beforeAll(async () => {
    cluster = await ServingCluster.start({}, [environment])
    for (const node of cluster.hosts.names)
      await buildPythonImage(cluster.hosts.machine(node).engine.docker, bin)
    const log = await cluster.cli(
      'run',
      '--name',
      'iris',
      '--memory',
      '2Gi',
      ...options,
      '--',
      'python',
      'train_iris.py',
    )
    expected = JSON.parse(/^\{"flowers".*/m.exec(log)?.[0] ?? '') as typeof expected
    expect(expected.classes).toEqual([0, 0, 1, 1, 2, 2])
  }, 400_000)
  afterAll(() => cluster?.stop())

  it.each([
    ['onnx', 'iris.onnx'],
    ['sklearn', 'iris.joblib'],
  ])('serves the %s model to tritonclient and to the printed curl command', async (name, file) => {
    await cluster.cli('model', 'register', name, '--from', `iris/${file}`)
    const printed = await cluster.cli('serve', name, ...options)
    expect(await cluster.curl(printed)).toHaveProperty('predictions')
    const url = `${cluster.gateway(await cluster.nodeWithout(name))}/endpoints/admin/${name}`
    expect(
      await cluster.python(bin, ['infer.py', url, cluster.key, name, JSON.stringify(expected.flowers)]),
    ).toEqual({
      ready: true,
      binary: expected.classes,
      json: expected.classes,
      unknown: expect.stringContaining('Model rose not found'),
    })
  })

  it("serves an MLflow model at /invocations with MLflow's own server", async () => {
    await cluster.cli('serve', 'iris/mlflow', '--name', 'flow', ...options)
    expect((await cluster.endpoint('flow')).revisions).toMatchObject([{ runtime: 'mlflow' }])
    const json = { inputs: expected.flowers }
    const response = await cluster.request(
      await cluster.nodeWithout('flow'),
      '/endpoints/admin/flow/invocations',
      { json },
    )
    expect(await response.json()).toEqual({ predictions: expected.classes })
  })

  it('a model endpoint returns 404 and 413 errors in the format of the inference API that was called', async () => {
    const ask = async (path: string, json: unknown) => {
      const response = await cluster.request('gpu-1', `/endpoints/admin/${path}`, { json })
      return [response.status, await response.json()]
    }
    const missing = expect.stringContaining('admin/rose not found')
    const tooLarge = expect.stringContaining('64 MiB')
    const huge = { inputs: 'x'.repeat(65 * 1024 ** 2) }
    expect(await ask('rose/invocations', {})).toEqual([
      404,
      { error_code: 'RESOURCE_DOES_NOT_EXIST', message: missing },
    ])
    expect(await ask('rose/v2/models/rose/infer', {})).toEqual([404, { error: missing }])
    expect(await ask('sklearn/invocations', huge)).toEqual([
      413,
      { error_code: 'BAD_REQUEST', message: tooLarge },
    ])
    expect(await ask('onnx/v2/models/onnx/infer', huge)).toEqual([413, { error: tooLarge }])
    expect(await ask('sklearn/invocations', { inputs: expected.flowers })).toEqual([
      200,
      { predictions: expected.classes },
    ])
  })
})
