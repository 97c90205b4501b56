// The shipped Python server by itself, with real models and the real Triton client.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { outside } from '../../setup/needs.ts'
import { pythonBin } from './programs.ts'

const exec = promisify(execFile)
const bin = pythonBin()
const pytorch = condaEnvironment('pytorch-cpu=2.14.1', 'tqdm=4')
const python = path.join(bin ?? '', 'python')
/** Without site-packages, as in an image that has only Python. */
const bare = [python, '-S']
const rows = [
  [5.1, 3.5, 1.4, 0.2],
  [6.7, 3.0, 5.2, 2.3],
]

let cwd: string
beforeAll(async () => {
  cwd = await mkdtemp(path.join(tmpdir(), 'python-server-'))
})
afterAll(() => rm(cwd, { recursive: true }))

const check = async (...args: string[]): Promise<unknown> => {
  const script = path.join(import.meta.dirname, 'project/check_python_server.py')
  return JSON.parse((await exec(python, [script, ...args], { cwd })).stdout)
}

function launch(args: string[], [program = '', ...options]: string[] = [python]) {
  const fixed = [`${shippedFiles.servers}/model_server.py`, '--host=127.0.0.1', '--port=0', '--name=m']
  const child = spawn(program, [...options, '-u', ...fixed, ...args], { cwd })
  onTestFinished(() => void child.kill('SIGKILL'))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const nextLine = async () => String((await lines.next()).value)
  return { child, nextLine, errors: text(child.stderr), exit: once(child, 'exit') }
}

async function serve(args: string[], command?: string[]) {
  const started = launch(args, command)
  const port = /port (\d+)/.exec(await started.nextLine())?.[1]
  if (!port) throw new Error(await started.errors)
  const address = `127.0.0.1:${port}`
  async function post(body: unknown, type = 'application/json', to = '/invocations') {
    const response = await fetch(`http://${address}${to}`, {
      method: 'POST',
      headers: { 'content-type': type },
      body: typeof body === 'string' ? body : JSON.stringify(body),
    })
    return { status: response.status, ...((await response.json()) as object) } as Record<string, unknown>
  }
  const predict = async (body: unknown, type?: string) => {
    const answer = await post(body, type)
    return answer['predictions'] ?? answer
  }
  return { ...started, address, post, predict }
}

async function script(...lines: string[]): Promise<string> {
  await mkdir(path.join(cwd, 'app'), { recursive: true })
  await writeFile(path.join(cwd, 'app/serve.py'), lines.join('\n'))
  return '--script=app/serve.py'
}

async function lastError(args: string[], command?: string[]) {
  const { errors, exit } = launch(args, command)
  expect(await exit).toEqual([1, null])
  expect(await errors).toContain('Traceback')
  return (await errors).trim().split('\n').at(-1)
}

describe('models', outside(!!bin, 'Python and PyPI'), () => {
  beforeAll(() => check('save'), 120_000)

  it("the model server serves an ONNX model to Triton clients and on MLflow's /invocations route", async () => {
    const { address, predict } = await serve(['--model=model.onnx'])
    expect(await check('triton', address, 'X', 'FP32')).toEqual({
      outputs: [0, 2],
      datatype: 'INT64',
      inputs: [{ name: 'X', datatype: 'FP32', shape: [-1, 4] }],
    })
    for (const body of [{ inputs: { X: rows } }, { dataframe_split: { columns: [...'abcd'], data: rows } }])
      expect(await predict(body)).toMatchObject({ output_label: [0, 2] })
    expect(await predict({ inputs: [[1]] })).toMatchObject({ status: 400, error_code: 'BAD_REQUEST' })
  })

  it('accepts every supported input format for a scikit-learn model', async () => {
    const { address, predict } = await serve(['--model=model.joblib'])
    expect(await check('triton', address, 'any', 'FP64')).toMatchObject({ outputs: [0, 2] })
    const records = rows.map(([a, b, c, d]) => ({ a, b, c, d }))
    const split = { data: rows }
    for (const body of [{ instances: rows }, { dataframe_records: records }, { dataframe_split: split }])
      expect(await predict(body)).toEqual([0, 2])
    expect(await predict(`a,b,c,d\n${rows.join('\n')}\n`, 'text/csv; charset=utf-8')).toEqual([0, 2])
  })

  it.each(['model.skops', 'model.pkl'])(
    'the model server matches input columns by name for the model %s',
    async (file) => {
      const { address, predict } = await serve([`--model=${file}`])
      const labels = ['setosa', 'virginica']
      expect(await predict({ dataframe_records: rows.map(([a, b, c, d]) => ({ d, c, b, a })) })).toEqual(
        labels,
      )
      expect(await check('triton', address, 'input', 'FP32')).toMatchObject({ outputs: labels })
    },
  )

  it(
    'the model server loads a TorchScript model, but rejects a bare PyTorch state_dict',
    outside(!!pytorch, 'conda-forge'),
    async () => {
      const torch = path.join(pytorch ?? '', 'bin/python')
      const save = [
        'import torch',
        'net = torch.nn.Linear(2, 1, bias=False)',
        'net.weight.data = torch.tensor([[2.0, 3.0]])',
        'torch.jit.script(net).save("model.pt")',
        'torch.save(net.state_dict(), "weights.pt")',
      ]
      await exec(torch, ['-c', save.join('\n')], { cwd })
      const { address, predict } = await serve(['--model=model.pt'], [torch])
      expect(await predict({ inputs: [[1, 2]] })).toEqual([[8]])
      const answer = await check('triton', address, 'input', 'FP32', '[[1, 0.5]]')
      expect(answer).toMatchObject({ outputs: [[3.5]], datatype: 'FP32' })
      expect(await lastError(['--model=weights.pt'], [torch])).toMatch(/use --script\.$/)
    },
  )

  it('the model server suggests a fix for a corrupt model or a missing package', async () => {
    await writeFile(path.join(cwd, 'corrupt.onnx'), 'not a model')
    expect(await lastError(['--model=corrupt.onnx'])).toMatch(/^LoadError: Failed to load .* Check the file/)
    expect(await lastError(['--model=model.pkl'], bare)).toContain('package scikit-learn is not installed')
  })
})

describe('scripts', outside(!!bin, 'Python and PyPI'), () => {
  it('runs a serving script with local imports, and converts its NumPy and pandas results', async () => {
    const option = await script(
      'import numpy, pandas, sibling',
      'def load(path): return int(open(path).read())',
      'def predict(model, inputs, params):',
      '    return pandas.DataFrame({"y": numpy.float32(inputs) * model + sibling.one + params.get("more", 0)})',
    )
    await writeFile(path.join(cwd, 'app/sibling.py'), 'one = 1')
    await writeFile(path.join(cwd, 'factor.txt'), '3')
    const { address, predict } = await serve([option, '--model=factor.txt'])
    expect(await predict({ inputs: [1, 2], params: { more: 10 } })).toEqual([{ y: 14 }, { y: 17 }])
    expect(await check('triton', address, 'x', 'INT8', '[1, 2]')).toMatchObject({ outputs: [4, 7] })
  })

  it('the model server runs a script without third-party packages, and survives invalid requests', async () => {
    const option = await script(
      'def predict(_, x):',
      '    if x == "exit": raise SystemExit(3)',
      '    return x',
    )
    const { address, post, predict } = await serve([option], bare)
    const tensor = (more: object) => ({ inputs: [{ name: 'x', datatype: 'FP32', shape: [2], ...more }] })
    const tooShort = { parameters: { binary_data_size: 8 } }
    for (const body of [{}, tensor({ data: [1] }), tensor({ shape: [1e9, 0], data: [] }), tensor(tooShort)])
      expect(await post(body, undefined, '/v2/models/m/infer')).toEqual({
        status: 400,
        error: expect.any(String),
      })
    for (const body of ['{', '[]', '['.repeat(1e6), { inputs: 1, instances: 1 }, { inputs: 'exit' }])
      expect(await post(body)).toEqual({
        status: 400,
        error_code: 'BAD_REQUEST',
        message: expect.any(String),
      })
    expect(await post('x', 'text/plain')).toMatchObject({ status: 415 })
    expect(await post({}, undefined, '/v2/models/other/infer')).toEqual({
      status: 404,
      error: 'Model other not found. This endpoint serves m.',
    })
    expect(await predict({ prompt: 'hi' })).toEqual({ status: 200, prompt: 'hi' })
    const answer = await check('triton', address, 'x', 'BYTES', '[["a", "bc"]]')
    expect(answer).toMatchObject({ outputs: [['a', 'bc']], datatype: 'BYTES' })
  })

  it('the model server reads chunked HTTP request bodies on a keep-alive connection', async () => {
    const { address } = await serve([await script('def predict(_, x): return x')], bare)
    for (const reused of [false, true]) {
      const headers = { 'content-type': 'application/json' }
      const sent = request(`http://${address}/invocations`, { method: 'POST', headers })
      sent.write('{"inputs":')
      sent.end('[1]}')
      const [response] = (await once(sent, 'response')) as [NodeJS.ReadableStream]
      expect([await text(response), sent.reusedSocket]).toEqual(['{"predictions": [1]}', reused])
    }
  })

  it('the model server runs one prediction at a time, and finishes it after SIGTERM', async () => {
    const option = await script(
      'calls = []',
      'def predict(_, x):',
      '    calls.append(x); print("began"); input(); calls.remove(x)',
      '    return calls[:]',
    )
    const { address, child, exit, nextLine, predict } = await serve([option], bare)
    const answers = Promise.all([predict({ inputs: 1 }), predict({ inputs: 2 })])
    expect(await nextLine()).toBe('began')
    expect((await fetch(`http://${address}/health`)).status).toBe(200)
    child.stdin.write('\n')
    expect(await nextLine()).toBe('began')
    child.kill('SIGTERM')
    await expect
      .poll(() => fetch(`http://${address}/ping`, { headers: { connection: 'close' } }).catch(() => 'closed'))
      .toBe('closed')
    child.stdin.write('\n')
    expect(await answers).toEqual([[], []])
    expect(await exit).toEqual([0, null])
  })

  it('reports why a serving script fails to load', async () => {
    const raises = await script('def load(_): raise ValueError("no key")', 'def predict(_, x): pass')
    expect(await lastError([raises], bare)).toBe(
      'LoadError: Failed to load the model (ValueError: no key). Fix app/serve.py.',
    )
    expect(await lastError([await script('')], bare)).toContain('must define predict(model, inputs)')
  })
})
