// Runs without --image, --cpu or --memory, on a node with a stand-in GPU.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { eventually } from '../../cluster/lab.ts'
import { loadDebianImage } from '../../setup/debian-image.ts'
import { needs } from '../../setup/needs.ts'
import { GitServer } from '../storage/git-server.ts'
import { Hosts } from '../training/hosts.ts'

const tools = [
  'GitPython==3.1.44',
  'setuptools==80.9.0',
  'setuptools-scm==8.3.1',
  'hatch-vcs==0.5.0',
  'editables==0.5',
  'versioneer==0.29',
]
const projects = {
  setuptools_scm: {
    'pyproject.toml': '[project]\nname = "demo"\ndynamic = ["version"]\n[tool.setuptools_scm]\n',
  },
  'hatch-vcs': {
    'pyproject.toml': `[build-system]\nrequires = ["hatch-vcs"]\nbuild-backend = "hatchling.build"
[project]\nname = "demo"\ndynamic = ["version"]\n[tool.hatch.version]\nsource = "vcs"\n`,
  },
  versioneer: {
    'pyproject.toml':
      '[tool.versioneer]\nVCS = "git"\nversionfile_source = "_version.py"\ntag_prefix = "v"\n',
    'setup.py':
      'import setuptools, versioneer\nsetuptools.setup(name="demo", version=versioneer.get_version())\n',
  },
}
const demo = `import git, importlib.metadata
repo = git.Repo()
print(importlib.metadata.version("demo"), repo.head.object.hexsha, repo.head.commit.author, repo.is_dirty())\n`
/** Prints the version and the commit. The tools are in the directory $TOOLS. */
const report = `export PYTHONPATH=$TOOLS; python3 -m venv --without-pip .venv
  .venv/bin/python -m pip install -q --no-index --no-build-isolation -e . >&2; .venv/bin/python demo.py`

describe('defaults', needs.engine, () => {
  let hosts: Hosts
  let server: GitServer
  const root = mkdtempSync('/tmp/defaults-')
  const TOOLS = path.join(root, 'tools')

  beforeAll(async () => {
    const agentEnv = async (address: string) => ({
      NODE_EXTRA_CA_CERTS: (server = await GitServer.start(root, address)).ca,
    })
    hosts = await Hosts.start(1, { agentEnv, gpu: 'gpu-1', share: ['2', '8Gi'], withoutDefaultImage: true })
    await loadDebianImage(hosts.machine('gpu-1').engine.docker, 'python:3.11')
    execFileSync('python3', [
      '-m',
      'pip',
      'install',
      '-q',
      '--no-compile',
      '--target',
      TOOLS,
      'pip==25.1.1',
      ...tools,
    ])
    await hosts.cli(['dataset', 'set', 'tools', '--upload', TOOLS])
    await eventually('the node reports the image', async () =>
      (await hosts.cli(['image', 'list'])).includes('python:3.11'),
    )
  }, 900_000)
  afterAll(async () => {
    server?.stop()
    await hosts?.stop()
    rmSync(root, { recursive: true, force: true })
  })

  async function run(directory: string, ...args: string[]) {
    const result = await runCli(['run', '--no-kernel', ...args], {
      env: hosts.env,
      cwd: path.join(root, directory),
    })
    expect(result.code, result.stdout + result.stderr).toBe(0)
    return result
  }

  it.each(Object.entries(projects))(
    '%s finds the same version in a task as in the repository',
    async (name, files) => {
      const repository = `public/${name}.git`
      server.commit(repository, { ...files, 'demo.py': demo })
      server.git(repository, 'tag', 'v1.2.0')
      for (const notes of ['one', 'two']) server.commit(repository, { notes })
      const args = ['--dataset', 'tools:/tools', '--env', 'TOOLS=/tools', '--', report]
      const uploaded = await run(repository, '--name', name, ...args)
      const fetched = await run(repository, '--git', `${server.https}/${repository}`, ...args)
      const expected = execFileSync('sh', ['-ec', report], {
        cwd: path.join(root, repository),
        env: { ...process.env, TOOLS },
      }).toString()
      expect(expected).toMatch(/^1\.2\./)
      expect(uploaded.stdout).toContain(expected)
      expect(fetched.stdout).toContain(expected)
      expect(await hosts.cli(['experiment', 'files', name])).not.toContain('.git')
    },
  )

  it("a task with only --gpu 1 gets Python and enough shared memory for a DataLoader's batches", async () => {
    server.commit('loader', {
      'train.sh': 'python3 load.py',
      'load.py': 'open("/dev/shm/batches", "wb").write(bytes(10 * 128 * 3 * 224 * 224 * 4))',
    })
    for (const options of [['--dry-run'], []]) {
      const { stderr } = await run('loader', ...options, '--gpu', '1', '--', 'sh', 'train.sh')
      expect(stderr).toMatch(/Image: python:3.11 .*\nResources: 1 GPU, 1.8 CPUs, 7 GiB of memory/)
    }
  })
})
