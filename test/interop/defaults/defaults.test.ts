// Runs without --image, --cpu or --memory, on a node with a stand-in GPU.
import { exec } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { getCACertificates } from 'node:tls'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { eventually } from '../../cluster/lab.ts'
import { loadDebianImage } from '../../setup/debian-image.ts'
import { needs } from '../../setup/needs.ts'
import { startProxy } from '../serving/cluster.ts'
import { GitServer } from '../storage/git-server.ts'
import { Hosts } from '../training/hosts.ts'

// GitPython 3.3 needs git 2.52, which is newer than that of the image.
const pyproject = (backend: string, requires: string[], rest: string) => `[build-system]
requires = ${JSON.stringify(requires)}\nbuild-backend = "${backend}"
[project]\nname = "demo"\ndynamic = ["version"]\ndependencies = ["GitPython==3.2.1"]\n${rest}\n`
const projects = {
  setuptools_scm: {
    'pyproject.toml': pyproject(
      'setuptools.build_meta',
      ['setuptools', 'setuptools-scm'],
      '[tool.setuptools_scm]',
    ),
  },
  'hatch-vcs': {
    'pyproject.toml': pyproject('hatchling.build', ['hatch-vcs'], '[tool.hatch.version]\nsource = "vcs"'),
  },
  versioneer: {
    'pyproject.toml': pyproject(
      'setuptools.build_meta',
      ['setuptools', 'versioneer'],
      '[tool.versioneer]\nVCS = "git"\nversionfile_source = "_version.py"\ntag_prefix = "v"',
    ),
    'setup.py': 'import setuptools, versioneer\nsetuptools.setup(version=versioneer.get_version())\n',
  },
}
const demo = `import git, importlib.metadata
repo = git.Repo()
print(importlib.metadata.version("demo"), repo.head.object.hexsha, repo.head.commit.author, repo.is_dirty())\n`
const outside = 'python3 -m venv .venv; .venv/bin/pip install -q -e . >&2; .venv/bin/python demo.py'

describe('defaults', needs.engine, () => {
  let hosts: Hosts
  let server: GitServer
  const root = mkdtempSync('/tmp/defaults-')
  let proxy: Awaited<ReturnType<typeof startProxy>>

  beforeAll(async () => {
    const agentEnv = async (address: string) => {
      proxy = await startProxy(address)
      server = await GitServer.start(root, address)
      const bundle = path.join(root, 'ca.pem')
      writeFileSync(bundle, [...getCACertificates('extra'), readFileSync(server.ca, 'utf8')].join('\n'))
      return { NODE_EXTRA_CA_CERTS: bundle }
    }
    hosts = await Hosts.start(1, { agentEnv, gpu: 'gpu-1', share: ['2', '8Gi'], withoutDefaultImage: true })
    await loadDebianImage(hosts.machine('gpu-1').engine.docker, 'python:3.11')
    await hosts.cli(['environment', 'settings', '--proxy', proxy.url])
    await eventually('the node reports the image', async () =>
      (await hosts.cli(['image', 'list'])).includes('python:3.11'),
    )
  }, 900_000)
  afterAll(async () => {
    server?.stop()
    proxy?.stop()
    await hosts?.stop()
    rmSync(root, { recursive: true, force: true })
  })

  async function run(directory: string, ...args: string[]) {
    const result = await runCli(['run', ...args], {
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
      const args = ['--', 'python', 'demo.py']
      const uploaded = await run(repository, '--name', name, ...args)
      const fetched = await run(repository, '--git', `${server.https}/${repository}`, ...args)
      const expected = (await promisify(exec)(outside, { cwd: path.join(root, repository) })).stdout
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
