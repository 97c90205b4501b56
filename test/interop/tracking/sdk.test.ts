// The Python SDK with real pip, mypy, NumPy, PyTorch and scikit-learn. test/cluster/python-sdk.test.ts has the fast tests.
import { execFile } from 'node:child_process'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { Lab, password } from '../../cluster/lab.ts'
import { PythonScript, pythonSource } from '../../cluster/python.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { pythonEnvironment } from '../../setup/python.ts'
import { Hosts } from '../training/hosts.ts'
import { mlflowBin, trainersPrefix } from './programs.ts'

const exec = promisify(execFile)
const sklearn = mlflowBin()
const torch = trainersPrefix()
const mypy = pythonEnvironment('mypy==2.5.0')
const oldest = condaEnvironment('python=3.8', 'pip')
const programs = outside(!!(sklearn && torch && mypy && oldest), 'PyPI, micromamba and conda-forge')
const timeout = 240_000

describe("the SDK with the CLI's login", { ...programs, timeout }, () => {
  let lab: Lab
  let api: string
  async function cli(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await runCli(args, {
      env: { HOME: lab.folder },
      cwd: lab.folder,
      input: password,
    })
    expect(code, stderr).toBe(0)
    return stdout
  }
  beforeAll(async () => {
    lab = await Lab.start({ agents: 3 })
    const leader = await lab.leader()
    api = `https://127.0.0.1:${leader.tls}`
    const ca = path.join(leader.data, 'tls/ca.pem')
    await cli('login', api, '--ca', ca, '--password-stdin')
  }, timeout)
  afterAll(() => lab?.stop())

  const start = (bin: string, script: string, env = {}) =>
    new PythonScript(script, { cwd: lab.folder, env, program: `${bin}/python` })
  const runsOf = async (project: string) =>
    (await lab.client().call('runs.search', { body: { projects: [project] } })).items

  /** Serves a registered model with the Python in `bin`, and returns its response. */
  async function predict(bin: string, model: string, inputs: number[][]): Promise<unknown> {
    await cli('serve', model, '--cpu', '0.5', '--memory', '512Mi', '--env', `PATH=${bin}:/usr/bin:/bin`)
    const { stdout } = await start(
      bin,
      `
      endpoints = submarine.Client().endpoints
      for event in endpoints.invoke("${model}", path="/invocations", body=${JSON.stringify({ inputs })}):
        print(event.get("text", ""), end="")
      endpoints.delete("${model}")`,
    ).succeeded()
    return JSON.parse(stdout)
  }

  test('installs the SDK wheel on Python 3.8, and type-checks it and its callers with mypy', async () => {
    const options = { cwd: lab.folder, env: {} }
    const bin = path.join(lab.folder, 'venv/bin')
    await exec(`${oldest}/bin/python`, ['-m', 'venv', 'venv'], options)
    const guide = await readFile(path.join(import.meta.dirname, '../../../docs/guide/python-sdk.md'), 'utf8')
    await exec(
      '/bin/sh',
      ['-c', `${await cli('env')}PATH=${bin}\n${/^REQUESTS_CA_BUNDLE=[^`]+/m.exec(guide)?.[0]}`],
      options,
    )
    await start(
      bin,
      `
      submarine.log_metric("m", 1)
      submarine.log_artifact("venv/pyvenv.cfg")
      assert submarine.flush() and submarine.upload_code("venv/include")`,
      { PYTHONPATH: '' },
    ).succeeded()

    await exec(`${mypy}/mypy`, ['--strict', path.join(shippedFiles.pythonSdk, 'submarine')], options)
    const misuse = [
      '--python-executable',
      `${bin}/python`,
      '-c',
      'import submarine; submarine.log_metric(1, 1)',
    ]
    await expect(exec(`${mypy}/mypy`, misuse, options)).rejects.toHaveProperty(
      'stdout',
      expect.stringContaining('expected "str"'),
    )
  })

  test("the Python SDK rejects an agent's certificate when no CA is configured", async () => {
    const env = { SUBMARINE_CONFIG: 'none', SUBMARINE_API: api, SUBMARINE_TOKEN: lab.token }
    await start(`${oldest}/bin`, 'submarine.Client().nodes.list()', env).printed(`Cannot verify ${api}`)
  })

  test('the Python SDK logs NumPy values and images, and saves a scikit-learn model that can be served', async () => {
    await start(
      sklearn!,
      `
      import io, numpy as np
      from matplotlib.figure import Figure
      from PIL import Image
      from sklearn.tree import DecisionTreeClassifier
      pixels = np.arange(5 * 7 * 3, dtype="uint8").reshape(5, 7, 3)
      with submarine.start_run(project="numpy") as run:
        run.log_param("lr", np.float32(0.1))
        run.log_metrics({"half": np.float16(0.5), "one": np.array([2]), "inf": np.float32("inf")}, np.int64(3))
        for image in pixels, pixels.transpose(2, 0, 1) / 255, Image.fromarray(pixels), pixels[..., 0], Figure((1, 1)):
          run.log_image("val/x", image)
        run.save_model(DecisionTreeClassifier().fit([[0], [1]], [4, 9]), registered_model_name="tree")
      assert submarine.flush()
      runs = submarine.Client().runs
      assert runs.media_keys(runs=[run.id]) == [{"key": "val/x", "type": "image", "runs": [run.id]}]
      assert runs.media(runs=[run.id], key="val/x")[0]["steps"] == [0, 1, 2, 3, 4]
      saved = [np.array(Image.open(io.BytesIO(runs.download(run.id, path=f"images/val/x/{n}.png")))) for n in range(5)]
      np.testing.assert_equal(saved[:4], [pixels, pixels, pixels, pixels[..., 0]])
      assert saved[4].shape == (100, 100, 4)`,
    ).succeeded()
    expect(await runsOf('numpy')).toMatchObject([
      {
        params: { lr: '0.1' },
        metrics: { half: { last: 0.5, step: 3 }, one: { last: 2 }, inf: { last: 'Infinity' } },
      },
    ])
    expect(await predict(sklearn!, 'tree', [[1], [0]])).toEqual({ predictions: [9, 4] })
  })

  test('the Python SDK logs PyTorch tensors and saves PyTorch models', async () => {
    const { stderr } = await start(
      `${torch}/bin`,
      `
      import torch
      class Sum(torch.nn.Dropout):
        def forward(self, x): return super().forward(x).sum(1)
      def collate(batch):
        submarine.log_metric("loaded", 1, batch[0])
        return torch.tensor(batch[0])
      submarine.start_run(project="torch")
      for step in torch.utils.data.DataLoader(range(8), num_workers=2, collate_fn=collate, multiprocessing_context="fork"):
        submarine.log_metric("loss", torch.ones(1, dtype=torch.bfloat16, requires_grad=True) / 4, step)
      submarine.log_image("x", torch.rand(3, 8, 8, requires_grad=True))
      model = Sum()
      submarine.save_model(torch.nn.DataParallel(model), "traced", "sum", example_input=torch.ones(1, 2))
      submarine.save_model(model, "weights")
      submarine.save_model(torch.nn.Linear(2, 1), "scripted", "linear")
      assert model.training and submarine.flush()
      assert submarine.Client().models.version("linear", 1)["format"] == "torchscript"`,
    ).succeeded()
    expect(stderr).toMatch(/^submarine: Saved only the state_dict of Sum.*\n$/)
    expect(await runsOf('torch')).toMatchObject([
      { metrics: { loaded: { count: 8 }, loss: { count: 8, last: 0.25 } } },
    ])
    expect(await predict(`${torch}/bin`, 'sum', [[1.5, 2]])).toEqual({ predictions: [3.5] })
  })

  test('the Python SDK stores every metric value exactly once when the leader is killed', async () => {
    const script = start(
      `${oldest}/bin`,
      `
      submarine.start_run(project="failover")
      for step in range(20_000):
        submarine.log_metric("m", step)
        if step == 1000: print(submarine.flush())
        if step == 19_000: input()`,
    )
    await script.printed('True')
    await (await lab.leader()).kill()
    script.process.stdin.end('\n')
    await script.succeeded()
    expect(await runsOf('failover')).toMatchObject([
      { status: 'FINISHED', metrics: { m: { count: 20_000 } } },
    ])
  })
})

describe('a task in a container', { ...allOf(needs.engine, programs), timeout }, () => {
  let hosts: Hosts
  beforeAll(async () => {
    hosts = await Hosts.start(1)
    const mounts = [torch, path.join(hosts.directory, 'signals')].map((one) => ({
      path: one,
      for: ['user:admin'],
    }))
    await mkdir(path.join(hosts.directory, 'signals'))
    await hosts.cli(['admin', 'policy', 'set', '-'], JSON.stringify({ mounts }))
  }, timeout)
  afterAll(() => hosts?.stop())

  test('the Python SDK in a container loses no metric or model while the agent is down', async () => {
    const task = pythonSource(`
      assert sys.path[1] == "/mine"
      submarine.log_metric("m", 0)
      print("stored", submarine.flush())
      while not Path("/signals/down").exists(): time.sleep(0.01)
      for step in range(2999): submarine.log_metric("m", step)
      submarine.save_model({}, registered_model_name="saved")
      print("stored", submarine.flush(timeout=0.5))`)
    const spec = {
      command: ['python3', '-c', task],
      env: { PYTHONPATH: '/mine' },
      mounts: [`${hosts.directory}/signals:/signals`],
    }
    const script = new PythonScript(
      `
      job = submarine.create_experiment("outage", resources="cpu=1, memory=256Mi", **${JSON.stringify(spec)}).run()
      assert job.wait_for_finish(print_output=True) == "Succeeded"
      [run] = job.runs()
      assert run["metrics"]["m"]["count"] == 3000 and len(submarine.Client().models.versions("saved")) == 1`,
      { cwd: hosts.directory, env: hosts.env },
    )
    await script.printed('stored True')
    await hosts.cli(['exec', 'outage', '--', 'python3', '-c', 'import submarine'])
    await hosts.killAgent('gpu-1')
    await writeFile(path.join(hosts.directory, 'signals/down'), '')
    hosts.restartAgent('gpu-1')
    expect((await script.succeeded()).stdout.match(/^stored .*/gm)).toEqual(['stored True', 'stored False'])
  })

  test('the MLflow client in a job needs no configuration, and prints a run link reachable by browser', async () => {
    const log = await hosts.cli([
      ...[
        'run',
        '--no-upload',
        '--memory',
        '1Gi',
        '--mount',
        `${torch}:/opt/conda`,
        '--',
        '/opt/conda/bin/python',
      ],
      ...['-c', 'import mlflow; mlflow.log_metric("m", 1); mlflow.end_run()'],
    ])
    expect(log).toContain(`https://${hosts.machine('gpu-1').host.address}:7460/mlflow/#/experiments/`)
  })
})
