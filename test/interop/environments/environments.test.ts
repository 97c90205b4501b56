// The hosts have no route to the internet. Only the tests that set a proxy reach the package registries.
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { KernelBuild } from '../../../contract/kernels/kernel.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { exec, nodes, ServingCluster, startProxy } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { pack } from './packs.ts'

const condaFile =
  'name: science\nchannels: [conda-forge]\ndependencies: [python=3.12, pygments, {pip: [six==1.16.0]}]\n'
const python = (code: string) => ['--', 'python', '-c', code]

describe('environments', { ...allOf(needs.engine, commands('micromamba')), timeout: 600_000 }, () => {
  let cluster: ServingCluster
  let proxy: Awaited<ReturnType<typeof startProxy>>
  const builds = async () =>
    (await cluster.hosts.json<{ items: KernelBuild[] }>('environment', 'kernel', 'list')).items
  const requirements = (text: string) => writeFile(path.join(cluster.project, 'requirements.txt'), text)
  const outside = (name: string) => path.join(cluster.shared, name)
  async function setting(flag: string, value: string): Promise<void> {
    await cluster.cli('environment', 'settings', flag, value)
    onTestFinished(async () => void (await cluster.cli('environment', 'settings', flag, '')))
  }

  beforeAll(async () => {
    cluster = await ServingCluster.start({
      agentEnv: async (address) => ((proxy = await startProxy(address)), {}),
    })
    await buildPythonImage(cluster.hosts.machine('gpu-1').engine.docker, '/usr/bin')
    await writeFile(outside('science.yml'), condaFile)
  }, 400_000)
  afterAll(async () => {
    await cluster?.stop()
    proxy?.stop()
  })

  it('packs a conda environment and its image, and runs jobs with them on offline hosts', async () => {
    const DOCKER_HOST = `unix://${cluster.hosts.machine('gpu-1').engine.socket}`
    await pack(['-f', outside('science.yml'), '--image', pythonImage, '--to', outside('science.tar')], {
      DOCKER_HOST,
    })
    await cluster.cli('environment', 'import', outside('science.tar'))
    const code =
      'import os, six, sys; print(sys.version[:4], six.__version__, os.statvfs(sys.prefix).f_flag & os.ST_RDONLY)'
    for (const node of nodes)
      expect(
        await cluster.cli(
          'run',
          '--environment',
          'science',
          '--constraint',
          `node = ${node}`,
          ...python(code),
        ),
      ).toBe('3.12 1.16.0 1\n')
    expect([(await builds()).length, proxy.bytes]).toEqual([1, 0])
    expect(await cluster.cli('environment', 'export', 'science', '--lock')).toMatch(
      /- python=3\.12\.\d+=.*six==1\.16\.0/s,
    )
  })

  it('packs the packages of a requirements.txt so that an offline job can import them', async () => {
    await requirements('markupsafe\nidna==3.10\n')
    const DOCKER_HOST = `unix://${cluster.hosts.machine('gpu-1').engine.socket}`
    await pack(
      [
        'web',
        '-f',
        path.join(cluster.project, 'requirements.txt'),
        '--image',
        pythonImage,
        '--to',
        outside('web.tar'),
      ],
      { DOCKER_HOST },
    )
    await cluster.cli('environment', 'import', outside('web.tar'))
    expect(
      await cluster.cli(
        'run',
        '--environment',
        'web',
        ...python('import markupsafe._speedups, idna; print(idna.__version__)'),
      ),
    ).toBe('3.10\n')
    expect([(await builds()).length, proxy.bytes]).toEqual([3, 0])
  })

  it('installs a project with a uv.lock offline, on the pack of that lock', async () => {
    const cwd = outside('locked')
    await exec(shippedFiles.uv, [
      'init',
      '--package',
      '--build-backend=hatch',
      '--no-pin-python',
      '--python=/usr/bin/python3',
      cwd,
    ])
    await exec(shippedFiles.uv, ['add', '--no-sync', 'six==1.15.0'], { cwd })
    const DOCKER_HOST = `unix://${cluster.hosts.machine('gpu-1').engine.socket}`
    await pack(['locked', '-f', `${cwd}/uv.lock`, '--image', pythonImage, '--to', outside('locked.tar')], {
      DOCKER_HOST,
    })
    await cluster.cli('environment', 'import', outside('locked.tar'))
    const args = ['run', '--environment', 'locked', ...python('import locked, six; print(six.__version__)')]
    const { stdout, stderr } = await runCli(args, { env: cluster.hosts.env, cwd })
    expect([stdout, proxy.bytes], stderr).toEqual(['1.15.0\n', 0])
  })

  it('installs no Python package for a job whose requirements are already satisfied', async () => {
    await requirements('six>=1.10\n')
    expect(
      await cluster.cli('run', '--environment', 'science', ...python('import sys; print(sys.prefix)')),
    ).toBe('/opt/submarine/kernels/science\n')
  })

  it("installs a project's requirements.txt only once for two jobs in one environment", async () => {
    await setting('--proxy', proxy.url)
    await requirements('python-dateutil==2.9.0.post0\n')
    const before = (await builds()).length
    const code =
      'import dateutil, shutil, six; print(*(at.split("/")[4] for at in (dateutil.__file__, six.__file__, shutil.which("pygmentize"))))'
    const run = (name: string) =>
      cluster.cli('run', '--name', name, '--environment', 'science', ...python(code))
    expect(await Promise.all([run('a'), run('b')])).toEqual(Array(2).fill('project science project\n'))
    expect(await builds()).toHaveLength(before + 1)
    await cluster.cli('cp', 'a:kernel.lock.yml', outside('lock.yml'))
    expect(parse(await readFile(outside('lock.yml'), 'utf8'))).toEqual({
      name: 'project',
      pip: ['python-dateutil==2.9.0.post0'],
    })
    expect(
      (await cluster.attempt(['run', '--no-kernel', '--environment', 'science', ...python(code)])).stderr,
    ).toContain("No module named 'dateutil'")
  })

  it("builds a job's conda environment from a conda mirror and wheels in host directories", async () => {
    await mkdir(outside('mirror'))
    await exec('tar', [
      '-xf',
      outside('science.tar'),
      '-C',
      outside('mirror'),
      '--transform',
      's,^packages/conda,conda-forge,',
      'packages',
    ])
    await cluster.hosts.cli(
      ['admin', 'policy', 'set', '-'],
      JSON.stringify({ mounts: [{ path: cluster.shared, for: ['*'] }] }),
    )
    await setting('--conda-mirror', outside('mirror'))
    await setting('--pip-index', outside('mirror/packages/wheels'))
    expect(
      await cluster.cli(
        'run',
        '--kernel',
        outside('science.yml'),
        ...python('import six, pygments; print(six.__version__)'),
      ),
    ).toBe('1.16.0\n')
  })

  it("a failed conda environment build reports conda's error and saves no partial environment", async () => {
    await setting('--proxy', proxy.url)
    await writeFile(outside('old.yml'), 'dependencies: [asn1crypto=1.3.0=py27_999]\n')
    const { code, stderr } = await cluster.attempt(['run', '--kernel', outside('old.yml'), 'true'])
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/Failed: The packages were not installed.*asn1crypto.*does not exist/),
    ])
    await writeFile(outside('slow.yml'), 'dependencies: [scikit-learn]\n')
    const run = cluster.attempt(['run', '--kernel', outside('slow.yml'), 'true'])
    await expect.poll(async () => (await builds())[0]?.state, { timeout: 60_000 }).toBe('Running')
    const [killed, failed] = await builds()
    await cluster.cli('stop', '--force', killed?.id ?? '')
    expect((await run).stderr).toContain('The packages were not installed')
    for (const build of [killed, failed])
      expect(await cluster.hosts.json('experiment', 'get', build?.id ?? '')).toMatchObject({
        tasks: [{ artifacts: null }],
      })
  })

  it("imports and exports Apache Submarine's example environments without changes", async () => {
    const [whole = '', conda = ''] = ['environment', 'conda-export'].map((name) =>
      path.join(import.meta.dirname, `documents/${name}.yaml`),
    )
    await cluster.cli('environment', 'set', '-f', whole)
    await cluster.cli('environment', 'set', '-f', conda, '--image', pythonImage)
    expect(parse(await cluster.cli('environment', 'export', 'my_submarine_env'))).toEqual(
      parse(await readFile(whole, 'utf8')),
    )
    expect(await cluster.cli('environment', 'export', 'conda-env', '--conda')).toBe(
      await readFile(conda, 'utf8'),
    )
    expect((await cluster.attempt(['environment', 'build', 'conda-env'])).stderr).toMatch(
      /not installed.*Cannot reach a conda channel.*environment pack/,
    )
  })

  it('runs a model serving script with the conda packages configured for its serving runtime', async () => {
    await writeFile(
      path.join(cluster.project, 'six_version.py'),
      'import six\ndef predict(model, inputs): return six.__version__\n',
    )
    await cluster.cli('endpoint', 'runtime', 'set', 'python', '--environment', 'admin/science')
    const printed = await cluster.cli('serve', '--name', 'six', '--script', 'six_version.py', '--no-kernel')
    expect(await cluster.curl(printed)).toEqual({ predictions: '1.16.0' })
  })
})
