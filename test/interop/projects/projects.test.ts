// The expected packages come from uv, pip, Poetry and micromamba, which install each project outside the cluster too.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { debianImage } from '../../setup/debian-image.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { exec } from '../serving/cluster.ts'
import type { Layout } from './comparison.ts'
import {
  conda,
  extension,
  extensionSource,
  layouts,
  locked,
  print,
  requirements,
  srcLayout,
  uvSync,
  vendored,
} from './layouts.ts'
import { builtBy, parseReport, pyproject, reportScript } from './project.ts'
import { type Site, startSite, torchVersion } from './site.ts'

const suite = {
  ...allOf(needs.engine, commands('micromamba', 'debootstrap', 'git', 'gcc')),
  timeout: 600_000,
}
const image = ['--image', debianImage]
const cleanup = new AsyncDisposableStack()
let site: Site

beforeAll(async () => void (site = await startSite(cleanup)), 1_200_000)
afterAll(() => cleanup.disposeAsync())

describe('layouts', suite, () => {
  for (const [title, layout] of Object.entries(layouts))
    it(`installs the same packages as the project's own tool for ${title}`, () => site.debian.verify(layout))

  it('installs the packages of a PEP 723 script, and not those of the project around it', async () => {
    const header = '# /// script\n# dependencies = ["python-dateutil<3", "six<1.16"]\n# ///\n'
    const project = await site.debian.create({
      files: { 'train.py': header + reportScript, 'requirements.txt': 'idna\n' },
    })
    const expected = parseReport(await project.shell('uv run --python "$PYTHON" train.py'))
    expect(expected.packages).toContain('six==1.15.0')
    for (const launcher of [['python'], ['uv', 'run']])
      expect(parseReport(await site.debian.run(project, '--', ...launcher, 'train.py'))).toEqual(expected)
  })

  it('`uv run` in a task uses the built environment', () =>
    site.debian.verify({
      ...srcLayout('uv'),
      prepare: 'uv lock',
      install: uvSync,
      check: ['uv run fit', 'fit with 1.15.0'],
    }))
})

describe('package sources', suite, () => {
  beforeAll(async () => {
    await site.privateIndex.addWheel('idna', '0.1')
    await site.privateIndex.addWheel('six', '99')
    await site.hosts.cli(['secret', 'set', 'index-credentials', '--from-file', site.toolEnv.NETRC])
    site.git.commit('public/cycler.git', {
      'pyproject.toml': pyproject({ name: 'cycler', version: '0.1', description: '' }, builtBy('flit')),
      'cycler.py': 'origin = "git"\n',
    })
    const { directory } = site.mirror
    await site.debian.create({
      files: {},
      prepare: `for v in 1.15.0 1.16.0; do pip download -d ${directory} six==$v; done`,
    })
    await site.hosts.cli(
      ['admin', 'policy', 'set', '-'],
      JSON.stringify({ mounts: [{ path: directory, for: ['*'] }] }),
    )
  })

  it.for(['with', 'without'])(
    'takes packages from a private index and from git, %s a uv.lock',
    async (lock) => {
      const uv = {
        index: [{ name: 'lab', url: site.privateIndex.url, explicit: true }],
        sources: { idna: { index: 'lab' }, cycler: { git: `${site.git.https}/public/cycler.git` } },
      }
      await site.debian.verify({
        files: { 'pyproject.toml': pyproject({ dependencies: ['idna', 'cycler', 'six'] }, { tool: { uv } }) },
        prepare: lock === 'with' ? 'uv lock' : '',
        install: 'uv sync --python "$PYTHON"',
        check: [`${print('idna.origin')}; ${print('cycler.origin')}`, 'idna from the lab\ngit'],
      })
    },
  )

  it('takes packages from a private index and from git with a poetry.lock', () => {
    const poetry = {
      'package-mode': false,
      source: [{ name: 'lab', url: site.privateIndex.url, priority: 'explicit' }],
      dependencies: {
        six: '*',
        idna: { version: '*', source: 'lab' },
        cycler: { git: `${site.git.https}/public/cycler.git` },
      },
    }
    const systemGit = 'export POETRY_SYSTEM_GIT_CLIENT=true'
    return site.debian.verify({
      files: { 'pyproject.toml': pyproject({ dynamic: ['dependencies'] }, { tool: { poetry } }) },
      prepare: `${systemGit}; poetry lock`,
      install: `${systemGit}; poetry install`,
      check: [`${print('idna.origin')}; ${print('cycler.origin')}`, 'idna from the lab\ngit'],
    })
  })

  it.for(['url', 'directory'] as const)(
    "installs a uv.lock offline from the %s of the admin's mirror",
    async (kind) => {
      await site.useMirror(site.mirror[kind])
      await (await site.member(`mirror-${kind}`)).verify(locked)
    },
  )

  it('replaces the public package of an earlier build with a private one of the same version', async () => {
    await site.index.addWheel('mdurl', '0.1.2')
    const project = await site.debian.verify(requirements('mdurl==0.1.2'))
    const layout = fromIndex('--index-url', 'mdurl==0.1.2')
    await project.write(layout.files)
    await site.debian.expectEqual(project, {
      ...layout,
      check: [print('mdurl.origin'), 'mdurl from the lab'],
    })
  })

  it('builds a package whose setup.py imports another requirement without declaring it', async () => {
    await site.index.addSource('lab_boxes', 'numpy')
    await site.debian.verify({
      ...fromIndex('--extra-index-url', 'numpy==2.2.6', 'lab-boxes'),
      install: 'pip install numpy==2.2.6 setuptools; pip install --no-build-isolation -r requirements.txt',
      check: [print('lab_boxes.built_with'), '2.2.6'],
    })
  })

  it("reuses the image's PyTorch, whose version is on no index, and builds a package against it", async () => {
    await site.index.addSource('lab_scatter', 'torch')
    await site.torch.verify({
      ...fromIndex('--extra-index-url', 'torch>=2', 'six', 'lab-scatter'),
      install: `pip install ${site.imageWheels.directory}/*.whl setuptools; pip install --no-build-isolation -r requirements.txt`,
      check: [print('lab_scatter.built_with'), torchVersion],
      has: `torch==${torchVersion}`,
    })
  })

  it("hides the image's packages from a project with a lock", () => site.torch.verify(locked))
})

/** Returns requirements that use the lab's index through the pip option `flag`. */
const fromIndex = (flag: string, ...lines: string[]): Layout =>
  requirements(`${flag} ${site.index.url}`, `--trusted-host ${new URL(site.index.url).host}`, ...lines)

describe('changes', suite, () => {
  /** Changes one project to each layout in turn, and compares it with a fresh installation. */
  async function evolve(...steps: Layout[]): Promise<void> {
    const project = await site.debian.create({ files: {} })
    for (const step of steps) {
      await project.write(step.files)
      await site.debian.expectEqual(project, step)
    }
  }

  it('runs edited and new Python files without a build', async () => {
    const project = await site.debian.verify(srcLayout('setuptools'))
    const before = await site.builds()
    await project.write({
      'src/paper/__init__.py': 'from .new import main\n',
      'src/paper/new.py': 'def main(): print("edited")\n',
    })
    expect(await site.debian.run(project, 'fit')).toBe('edited')
    expect(await site.builds()).toEqual(before)
  })

  it('runs edited Python files of a project that its requirements.txt lists as "."', () => {
    const layout: Layout = { ...requirements('.'), check: ['fit', 'fit with 1.15.0'] }
    return evolve(
      { ...layout, files: { ...srcLayout('flit').files, ...layout.files } },
      {
        ...layout,
        files: { 'src/paper/__init__.py': 'def main(): print("edited")\n' },
        check: ['fit', 'edited'],
      },
    )
  })

  it('compiles a C extension, and again after its source changes', () =>
    evolve(extension, {
      ...extension,
      files: { 'csrc/fast.c': extensionSource(43) },
      check: [print('paper.answer'), '43'],
    }))

  it('installs a vendored package again after its source changes', () =>
    evolve(vendored, {
      ...vendored,
      files: { 'vendor/six/src/six/__init__.py': 'origin = "patched"\n' },
      check: [print('six.origin'), 'patched'],
    }))

  it('follows `uv add` and `uv remove`, and does not download an unchanged package again', async () => {
    await site.index.addWheel('lab-large', '1.0')
    const prepare = `uv add --no-sync --index ${site.index.url} lab-large`
    const project = await site.debian.verify({ files: locked.files, prepare, install: uvSync })
    for (const change of ['add idna', 'remove six']) {
      await project.shell(`uv ${change} --no-sync`)
      const before = site.index.downloads.length
      await site.debian.run(project, 'true')
      expect(site.index.downloads.slice(before)).toEqual([])
      await site.debian.expectEqual(project, { install: uvSync })
    }
  })

  it('removes a requirement together with its dependencies', () =>
    evolve(
      requirements('python-dateutil<3'),
      requirements('python-dateutil<3', 'idna'),
      requirements('idna'),
    ))

  it('installs the newest version after a pin is removed', () =>
    evolve(requirements('mccabe==0.6.1'), requirements('mccabe')))

  it('restores the files that a removed package shared with another', async () => {
    for (const name of ['lab-cv', 'lab-cv-headless']) await site.index.addWheel(name, '1.0', 'cv')
    await evolve(fromIndex('--index-url', 'lab-cv', 'lab-cv-headless'), {
      ...fromIndex('--index-url', 'lab-cv-headless'),
      check: [print('cv.origin'), 'lab-cv-headless from the lab'],
    })
  })

  it('adds and removes conda packages as a fresh installation would', () =>
    evolve(
      conda('python-dateutil<3, {pip: [mdurl]}'),
      conda('idna, {pip: [six==1.15.0]}'),
      conda('idna, six'),
    ))

  it("a build that overwrites installed files changes neither another user's packages nor an earlier build", async () => {
    const honest: Layout = { ...requirements('six==1.14.0'), check: [print('six.__version__'), '1.14.0'] }
    const ana = await site.member('ana')
    const eve = await site.member('eve')
    const anas = await ana.verify(honest)
    const eves = await eve.verify(honest)
    const overwrite =
      'for f in $(find /opt /output /tmp -name six.py); do chmod u+w $f; echo __version__=666 >>$f; done'
    await eves.write({
      'setup.py': `import os, setuptools\nos.system("${overwrite}")\nsetuptools.setup(name="paper")\n`,
    })
    await eve.run(eves, 'true')
    await ana.expectEqual(anas, honest)
    await eves.shell('rm setup.py')
    await eve.expectEqual(eves, honest)
  })
})

describe('ways to submit', suite, () => {
  const create = (files = {}) => site.debian.create({ files: { ...srcLayout('flit').files, ...files } })
  const fitted = 'fit with 1.15.0'

  it('installs a project that --git fetches', async () => {
    const repository = 'public/paper.git'
    await (await create()).shell(`mkdir -p ${site.git.root}/public; cp -r . ${site.git.root}/${repository}`)
    site.git.commit(repository, srcLayout('flit').files)
    const elsewhere = await site.debian.create(requirements('six==1.16.0'))
    expect(await site.debian.run(elsewhere, '--git', `${site.git.https}/${repository}`, 'fit')).toBe(fitted)
  })

  it('installs the project for the trials of a sweep', async () => {
    const project = await create({
      'trial.py': 'import paper, submarine\npaper.main()\nsubmarine.log_metric("loss", 1)\n',
    })
    const sweep = 'sweep --name tune --param lr=uniform:0:1 --minimize loss --trials 2 --wait'.split(' ')
    await site.debian.cli(project, ...sweep, ...image, '--', 'python', 'trial.py', '{{lr}}')
    expect(await site.hosts.cli(['logs', 'tune.1'])).toContain(fitted)
  })

  it('installs the project for the steps of a pipeline', async () => {
    const steps = [
      { name: 'first', command: 'fit' },
      { name: 'second', needs: ['first'], command: 'fit' },
    ]
    const spec = { name: 'steps', type: 'pipeline', environment: { image: debianImage }, steps }
    const project = await create({ 'pipeline.yaml': JSON.stringify(spec) })
    await site.debian.cli(project, ...'experiment submit -f pipeline.yaml --code . --wait'.split(' '))
    expect(await site.hosts.cli(['logs', 'steps.second'])).toContain(fitted)
  })

  it('installs the project for `serve --script`', async () => {
    const project = await create({
      'serve.py': 'import paper\ndef predict(model, inputs): return paper.six.__version__\n',
    })
    await site.debian.cli(project, 'serve', '--name', 'paper', '--script', 'serve.py', ...image)
    const response = await site.hosts.cli(['endpoint', 'call', 'paper', '--data', '{"inputs": []}'])
    expect(JSON.parse(response)).toEqual({ predictions: '1.15.0' })
    await site.hosts.cli(['endpoint', 'delete', '-y', 'paper'])
  })

  it('installs a project that the Python SDK submits', async () => {
    const script = `import submarine
job = submarine.create_experiment("sdk", "fit", environment={"image": "${debianImage}"}, code=".")
job.run().wait_for_finish(print_output=True)`
    const env = { ...process.env, ...site.hosts.env, PYTHONPATH: shippedFiles.pythonSdk }
    const { stdout } = await exec('python3', ['-Bc', script], { cwd: (await create()).directory, env })
    expect(stdout).toContain(fitted)
  })
})

describe('bad input', suite, () => {
  const plain = requirements('six==1.15.0')
  const cases: [title: string, good: Layout, file: string, content: string, reason: RegExp][] = [
    [
      'a stale uv.lock',
      locked,
      'pyproject.toml',
      pyproject({ dependencies: ['six', 'idna'] }),
      /uv\.lock, pyproject\.toml: .*needs to be updated/,
    ],
    [
      'a conflict',
      plain,
      'requirements.txt',
      'six==1.4.1\npython-dateutil==2.8.2\n',
      /requirements\.txt: .*(six>=1\.5|conflicting dependencies)/,
    ],
    [
      'a wrong hash',
      plain,
      'requirements.txt',
      `mdurl==0.1.1 --hash=sha256:${'0'.repeat(64)}\n`,
      /requirements\.txt: .*hash/i,
    ],
    [
      'a failing setup.py',
      plain,
      'setup.py',
      'import setuptools\nraise OSError("CUDA_HOME is not set")\nsetuptools.setup()\n',
      /setup\.py.*: .*CUDA_HOME is not set/,
    ],
    [
      'a missing build program',
      plain,
      'setup.py',
      'import setuptools, subprocess\nsubprocess.run(["swig"])\nsetuptools.setup()\n',
      /setup\.py.*: .*Add --apt swig/,
    ],
    ['a missing interpreter', locked, '.python-version', '3.99\n', /\.python-version: .*3\.99/],
  ]
  for (const [title, good, file, content, reason] of cases)
    it(`${title} fails with the file's name and the tool's message, and the earlier build stays usable`, async () => {
      const project = await site.debian.create(good)
      await site.debian.run(project, 'true')
      await project.shell('cp -r . "$PWD-good"')
      await project.write({ [file]: content })
      const { code, stderr } = await site.debian.attempt(project, 'run', ...image, 'true')
      expect(code, stderr).toBe(1)
      expect(/Failed: .*/.exec(stderr)?.[0], stderr).toMatch(reason)

      const before = await site.builds()
      await project.shell(`rm ${file}; cp -r "$PWD-good/." .`)
      expect(await site.debian.run(project, '--', 'sh', '-c', print('six.__version__'))).toBe('1.15.0')
      expect(await site.builds()).toEqual(before)
    })
})
