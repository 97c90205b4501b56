// The Python SDK against a real agent. test/interop/tracking/sdk.test.ts adds pip, PyTorch, containers and failover.
import { execFileSync } from 'node:child_process'
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { connect } from '../../cli/connection/open.ts'
import { listDirectory } from '../../cli/code-upload/listing.ts'
import { uploadDirectory } from '../../cli/code-upload/upload.ts'
import type { Terminal } from '../../cli/terminal.ts'
import { kinds } from '../../contract/kinds/index.ts'
import { toolFolders } from '../../contract/workload/upload-rules.ts'
import { needs } from '../setup/needs.ts'
import { Lab } from './lab.ts'
import { PythonScript, pythonSource } from './python.ts'

describe('the Python SDK', needs.python, () => {
  let lab: Lab
  beforeAll(async () => {
    lab = await Lab.start({ agents: 1 })
  })
  afterAll(() => lab?.stop())

  const start = (script: string, env: NodeJS.ProcessEnv = {}) =>
    new PythonScript(script, {
      cwd: lab.folder,
      env: { SUBMARINE_API: lab.agents[0]!.url, SUBMARINE_TOKEN: lab.token, ...env },
    })
  const python = (script: string, env?: NodeJS.ProcessEnv) => start(script, env).succeeded()
  const runsOf = async (project: string) =>
    (await lab.client().call('runs.search', { body: { projects: [project] } })).items

  test("the Python SDK changes another user's experiment only by its ID", async () => {
    const password = 'a password of noor'
    await lab.client().call('users.create', { body: { name: 'noor', role: 'admin', password } })
    const { token } = await lab.client().call('login.create', { body: { user: 'noor', password } })
    const { id } = await lab.submit({ name: 'baseline', command: 'true', resources: 'cpu=0.1, memory=64Mi' })
    const { stdout } = await python(`
      other = submarine.Client(token="${token}")
      submarine.get_experiment("${id}", client=other).unpin()
      submarine.get_experiment("baseline").pin()
      try:
          submarine.get_experiment("baseline", client=other).unpin()
      except submarine.SubmarineError as error:
          print(error)`)
    expect([stdout, (await lab.get(id)).pinned]).toEqual([expect.stringContaining(id), true])
  })

  test('runs a sweep from a template and retries a failed pipeline with the Python SDK', async () => {
    await python(`
      small = {"resources": "cpu=0.1, memory=64Mi"}
      command = ["python3", "-c", "import submarine; submarine.log_metric('loss', {{x}})"]
      submarine.Client().templates.put("t", parameters=[{"name": "x"}], experiment={"command": command, "project": "swept"})
      sweep = submarine.run_template("t", sweep={"parameters": {"x": [2, 1]}, "algorithm": "grid", "minimize": "loss"}, **small)
      assert sweep.wait_for_finish(print_output=True) == "Succeeded"
      assert sweep.best_trial()["parameters"] == {"x": 1}
      second = {"name": "b", "needs": ["a"], "command": "cat $SUBMARINE_INPUTS/a/x ${lab.folder}/fixed"}
      pipeline = submarine.create_experiment("p", steps=[{"name": "a", "command": "date >x"}, second], **small).run()
      assert pipeline.wait_for_finish() == "Failed"
      open("fixed", "w").close()
      assert pipeline.retry().wait_for_finish() == "Succeeded"`)
  })

  test('the Python SDK creates a run automatically and sends all metrics before exit', async () => {
    const { stderr } = await python(`
      import argparse, atexit
      atexit.register(submarine.log_metric, "late", 1)
      submarine.log_params(argparse.Namespace(lr=0.1, net={"depth": 3}))
      submarine.set_tag("note", "企鹅")
      for step in range(2500): submarine.log_metric("loss", step)
      submarine.log_metrics({"nan": float("nan"), "low": float("-inf")}, step=7)`)
    expect(stderr).toBe('')
    expect(await runsOf('default')).toMatchObject([
      {
        status: 'FINISHED',
        params: { lr: '0.1', 'net.depth': '3' },
        tags: { note: '企鹅' },
        metrics: {
          loss: { count: 2500, step: 2499 },
          nan: { last: 'NaN', step: 7 },
          low: { last: '-Infinity' },
          late: { last: 1 },
        },
      },
    ])
  })

  test('the Python SDK warns once for each invalid metric, parameter or file, and stores the valid ones', async () => {
    const { stderr } = await python(String.raw`
      submarine.start_run(project="bad")
      submarine.log_param("lr", 1)
      assert submarine.flush()
      submarine.log_params({"a": 1, "lr": 2, "b": 2})
      try: submarine.log_metric("good", 9)
      except submarine.SubmarineError as error: assert "parameter 'lr'" in str(error)
      else: raise SystemExit("logged beside another lr")
      for _ in range(50): submarine.log_metrics({"none": None, "two\nlines": 1, "good": 1})
      submarine.log_artifact("missing.txt")
      Path("large").write_bytes(bytes(30_000_000))
      submarine.log_artifact("large", "../outside")
      assert not submarine.flush() and submarine.flush()`)
    expect(stderr.match(/(?<=^submarine: Cannot log )[^:]+/gm)?.toSorted()).toEqual([
      'file ../outside',
      'file missing.txt',
      "metric 'none'",
      String.raw`metric 'two\nlines'`,
      "parameter 'lr'",
    ])
    expect(await runsOf('bad')).toMatchObject([
      { params: { a: '1', lr: '1', b: '2' }, metrics: { good: { count: 50 } } },
    ])
  })

  test('the Python SDK uploads a file as it was when logged, even if the file changes afterwards', async () => {
    await mkdir(path.join(lab.folder, 'staging'))
    await python(
      `
      Path("weights/part").mkdir(parents=True)
      with submarine.start_run(project="files") as run:
        Path("weights/part/a b.json").write_text("1")
        run.save_model("weights", registered_model_name="net")
        Path("weights/part/a b.json").write_text("")
        run.log_artifact("weights/part/a b.json")
      client = submarine.Client()
      assert client.runs.download(run.id, path="a b.json") == b""
      assert client.models.download("admin/net", 1, path="part/a b.json") == b"1"
      assert os.listdir("staging") == []`,
      { TMPDIR: 'staging' },
    )
  })

  test.each(['fork', 'spawn'])(
    'the Python SDK logs to the same run from all workers of a multiprocessing pool (%s)',
    async (method) => {
      await python(`
      import multiprocessing
      with submarine.start_run(project="${method}") as run:
        run.log_metric("parent", 1)
        with multiprocessing.get_context("${method}").Pool(2) as pool:
          pool.starmap(run.log_metric, [("child", 1, step) for step in range(20)])`)
      expect(await runsOf(method)).toMatchObject([
        { status: 'FINISHED', metrics: { parent: { count: 1 }, child: { count: 20 } } },
      ])
    },
  )

  test('the Python SDK logs from workers that are forked while a background thread connects', async () => {
    const { tls, data } = lab.agents[0]!
    await python(
      `
      workers = []
      for step in range(40):
        run = submarine.start_run(project="forked")
        time.sleep(step % 8 / 2000)
        if not (worker := os.fork()):
          run.log_metric("m", step)
          os._exit(0 if submarine.flush(20) else 1)
        workers.append(worker)
      assert [os.waitpid(worker, 0)[1] for worker in workers] == [0] * 40`,
      { SUBMARINE_API: `https://127.0.0.1:${tls}`, SUBMARINE_CA: path.join(data, 'tls/ca.pem') },
    )
  })

  const terminate = 'os.kill(os.getpid(), 15)'
  test.each([
    ['exception', '1 / 0', 1, 'FAILED'],
    ['sigterm', terminate, 'SIGTERM', 'KILLED'],
    ['chained-handler', `old = signal.signal(15, lambda *args: old(*args)); ${terminate}`, 0, 'FINISHED'],
  ])(
    'the Python SDK sends the last metric and preserves the exit status when a script ends: %s',
    async (project, end, exit, status) => {
      const script = start(`submarine.start_run(project="${project}"); submarine.log_metric("m", 1); ${end}`)
      expect(await script.ended).toBe(exit)
      expect(await runsOf(project)).toMatchObject([{ status, metrics: { m: { last: 1 } } }])
    },
  )

  test('the Python SDK lets a training script run without a cluster, and warns once', async () => {
    const { stderr } = await python(
      `
      submarine.log_metric("m", 1)
      with submarine.start_run(): submarine.save_model({})`,
      { SUBMARINE_API: '' },
    )
    expect(stderr).toMatch(/^submarine: .*not logged in.*\n$/)
  })

  test('the Python SDK limits its metric buffer and lets a script exit during a long cluster outage', async () => {
    const { stderr } = await python(
      `
      for step in range(202_000): submarine.log_metric("m", step)
      assert not submarine.flush()`,
      { SUBMARINE_API: 'http://127.0.0.1:9', SUBMARINE_PATIENCE_SECONDS: '0.1' },
    )
    expect(stderr).toContain('More than 200,000 are waiting')
    expect(stderr).toContain('Cannot log the remaining metric points')
  })

  test('the Python SDK exposes a typed client attribute for every resource kind', async () => {
    const { stdout } = await python(`
      for name, value in vars(submarine.Client()).copy().items():
        if isinstance(value, submarine.Resources) and isinstance(value.list(), list): print(name)`)
    expect(new Set(stdout.trim().split('\n'))).toEqual(
      new Set(Object.values(kinds).map(({ plural }) => plural)),
    )
  })

  test('manages secrets, users and environments from Python, and paginates lists', async () => {
    await python(`
      from unittest import TestCase
      client, raises = submarine.Client(), TestCase().assertRaisesRegex
      for name in "abc": client.secrets.put(name, value="hunter2")
      assert len(client.call("secrets.list", page_size=1)) == 3 and len(client.secrets.list(limit=2)) == 2
      client.secrets.delete("a")
      raises(submarine.SubmarineError, "not found", client.secrets.get, "a")
      raises(submarine.SubmarineError, "/value: expected", client.secrets.put, "a")
      raises(submarine.SubmarineError, "Similar operations: nodes.drain", client.nodes.drian)
      raises(submarine.SubmarineError, "not logged in", submarine.Client, "other.example")
      raises(submarine.SubmarineError, "unencrypted", submarine.Client, "http://other.example", "token")
      client.users.create(name="ana", role="member")
      assert client.users.edit("ana", disabled=True)["disabled"]
      assert client.sessions.list() == [] and client.serving_runtimes.get("python")
      assert submarine.create_environment("e", "python:3.12") == "admin/e@1"`)
  })

  test('plans a deletion, restores it and empties the trash from Python', async () => {
    await python(`
      from unittest import TestCase
      client, raises = submarine.Client(), TestCase().assertRaisesRegex
      client.volumes.set("data", size="1Gi")
      plan = client.volumes.delete("data", dry_run=True)
      [entry] = client.volumes.delete("data")["trash"]
      client.volumes.set("data", size="1Gi")
      raises(submarine.SubmarineError, "has changed", client.delete, "volume", "data", digest=plan["digest"])
      client.trash.restore(entry, name="old")
      assert client.volumes.delete("data", permanent=True)["trash"] == []
      client.volumes.delete("old")
      client.trash.empty(dry_run=True)
      assert [one["name"] for one in client.trash.list(kind="volume")] == ["old"]
      client.trash.empty()
      assert client.trash.list() == []`)
  })

  test('the Python SDK submits code, prints the log of every attempt, and downloads the outputs', async () => {
    await mkdir(path.join(lab.folder, 'job'))
    await writeFile(
      path.join(lab.folder, 'job/train.py'),
      pythonSource(`
      print("attempt", os.environ["SUBMARINE_ATTEMPT"])
      submarine.log_metric("loss", 0.5)
      submarine.log_image("x", b"\\x89PNG\\r\\n\\x1a\\n")
      Path("out").mkdir(exist_ok=True)
      Path("out/a b.txt").write_text("done")
      submarine.create_experiment("inner", "true").run()`),
    )
    const { stdout, stderr } = await python(`
      job = submarine.create_experiment("job", [sys.executable, "train.py"], code="job", project="jobs",
                                        resources="cpu=0.1, memory=128Mi", retries=1).run()
      assert job.wait_for_finish(print_output=True) == "Failed"
      assert "attempt 2" in submarine.get_experiment(job.id).logs()
      assert job.runs()[0]["metrics"]["loss"]["last"] == 0.5
      images = submarine.Client().runs.files(job.runs()[0]["id"], path="images/x")
      assert [one["path"] for one in images] == ["images/x/0.png", "images/x/1.png"], images
      job.download_outputs("results")
      assert Path("results/out/a b.txt").read_text() == "done"`)
    expect(stdout.match(/^attempt .*/gm)).toEqual(['attempt 1', 'attempt 2'])
    expect(stdout).toContain('submarine.configure(token=...)')
    expect(stderr).toContain('job: Failed (')
  })

  test("the Python SDK creates datasets from local files, a URL and a job's outputs", async () => {
    const { stderr } = await python(String.raw`
      client = submarine.Client()
      files = {"a/b.csv": b"x\n1\n", "a.txt": b"", "big": os.urandom(33 * 1024**2), "é%0A\\": b"odd", ".gitignore": b"big"}
      for name, content in {**files, ".env": b"KEY=1", ".git/HEAD": b"x"}.items():
        Path("data", name).parent.mkdir(parents=True, exist_ok=True)
        Path("data", name).write_bytes(content)
      Path("data/link").symlink_to("a/b.csv")
      assert submarine.create_dataset("d", "data", tags=["t"]) == "admin/d@1"
      listed = [one["path"] for one in client.datasets.files("d")]
      assert listed == [".gitignore", "a", "a.txt", "big", "link", "é%250A%5C"], listed
      for name in "a/b.csv", "a.txt", "big", "link":
        assert client.datasets.download("d", path=name) == Path("data", name).read_bytes(), name

      assert submarine.create_dataset("d", "data/a/b.csv") == "admin/d@2"
      assert [one["path"] for one in client.datasets.files("d")] == ["b.csv"]
      Path("data/outside").symlink_to("/etc/passwd")
      try: sys.exit(submarine.create_dataset("d", "data"))
      except submarine.SubmarineError as error: assert "outside is a symlink" in str(error)
      Path("split").mkdir()
      Path("split/val").symlink_to("../data/a")
      Path("data/a/loop").symlink_to("../../split")
      submarine.create_dataset("d", "split", follow_links=True)
      assert client.datasets.download("d", path="val/loop/val/b.csv") == Path("data/a/b.csv").read_bytes()

      submarine.create_dataset("web", url="https://data.lab.example/a.csv")
      assert client.datasets.get("web")["url"] == "https://data.lab.example/a.csv"
      job = submarine.create_experiment("prepare", "mkdir out; echo 1 > out/x; touch y", resources="cpu=0.1, memory=64Mi")
      assert job.run().wait_for_finish() == "Succeeded"
      submarine.create_dataset("made", experiment=job, path="out")
      assert client.datasets.get("made")["source"]["experiment"] == job.id
      assert [one["path"] for one in client.datasets.files("made")] == ["x"]`)
    expect(stderr).toMatch(/^submarine: Skipped \S+\/\.env, [^\n]+\n$/)
  })

  test('the Python SDK excludes the same files from a code upload as the CLI', needs.git, async () => {
    const names =
      `a.py a.log keep.log tracked.log top sub/top sub/x.tmp x.tmp data/a sub/data docs/a/b/c.md docs/c.txt
      .env .env.example sub/prod.env wanted.env .aws/config .ssh/id sub/.docker/config.json big.bin #x`.split(
        /\s+/,
      )
    const files = {
      ...Object.fromEntries(
        [...names, ...toolFolders.map((name) => `sub/${name}/x`)].map((name) => [name, '']),
      ),
      '../.gitignore': '*.log\n!keep.log',
      '.gitignore': '# comment\n/top\ndata/\ndocs/**/*.md\n\\#x\n*.env',
      'sub/.gitignore': '*.tm[op]',
      '.submarineignore': 'big.*\n!wanted.env',
      'key.txt': `-----BEGIN PRIVATE KEY-----\n${'A'.repeat(64)}`,
    }
    const root = path.join(lab.folder, 'repository/project')
    for (const [name, text] of Object.entries(files)) {
      await mkdir(path.dirname(path.join(root, name)), { recursive: true })
      await writeFile(path.join(root, name), text)
    }
    execFileSync('sh', ['-c', 'git init -q .. && git add -f tracked.log'], { cwd: root })
    const { stdout } = await python(`
      root = Path("${root}")
      for file in submarine._code._select(root, Path.home()): print(file.relative_to(root))`)
    const { entries } = await listDirectory({ env: { HOME: lab.folder } } as unknown as Terminal, root)
    expect(stdout.trim().split('\n').toSorted()).toEqual(entries.map((entry) => entry.path).toSorted())
  })

  test(
    'the Python SDK uploads a directory exactly as the CLI does, and resends only changed files',
    needs.git,
    async () => {
      const env = { HOME: lab.folder, XDG_CACHE_HOME: path.join(lab.folder, 'cache') }
      await python(String.raw`
      import subprocess
      Path("tree/empty").mkdir(parents=True)
      os.chdir("tree")
      files = {name: os.fsencode(name) for name in ["a/b", "a.b", "gone", "😀", "～", "é%0A\\", "\udcff/é", ".env", ".aws/config", "data/x"]}
      files.update({f"packed/{n}": os.urandom(1024**2) for n in range(20)})
      files.update({"big": os.urandom(33 * 1024**2), "medium": os.urandom(9 * 1024**2), "copy": b"a/b", "zero": b""})
      files.update({"key": b"-----BEGIN PRIVATE KEY-----\n" + b"A" * 64, ".submarineignore": b"data/"})
      for name, content in files.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_bytes(content)
      subprocess.run(check=True, shell=True, args="""ln -s a/b link && chmod 755 a.b && git init -q &&
        git add a.b gone key .env .aws data && git -c user.name=a -c user.email=a@b commit -qm first &&
        rm -r gone key .aws data && echo edited | tee a.b .env""")`)
      const terminal = { env, cwd: lab.folder, err: () => undefined } as unknown as Terminal
      const connection = connect(terminal, { addresses: [lab.agents[0]!.url], token: lab.token })
      onTestFinished(() => connection.transport.close())
      /** Uploads with both clients, and returns the size of each blob that the SDK has sent. */
      async function uploadWithBoth(directory: string) {
        const { stdout } = await python(
          `
        import json
        client, sent = submarine.Client(), []
        def call(operation, original=client.call, **fields):
          if operation == "blobs.create": sent.append(len(fields["upload"]))
          return original(operation, **fields)
        client.call = call
        print(json.dumps([submarine.upload_code("${directory}", client=client), sent]))`,
          env,
        )
        const [code, sent] = JSON.parse(stdout) as [unknown, number[]]
        const listing = await listDirectory(terminal, path.join(lab.folder, directory))
        expect(code).toEqual(await uploadDirectory(terminal, connection, listing))
        return sent
      }
      expect((await uploadWithBoth('tree')).length).toBeGreaterThan(1)
      expect(await uploadWithBoth('tree')).toEqual([])
      await writeFile(path.join(lab.folder, 'tree/a/b'), '12345')
      expect(await uploadWithBoth('tree')).toEqual([5])
      // Only the git record is new.
      expect(await uploadWithBoth('tree/empty')).toHaveLength(1)
    },
  )
})
