// The expected packages come from uv, which installs each project outside the cluster too.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { debianImage } from '../../setup/debian-image.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { print, requirements } from './layouts.ts'
import { builtBy, pyproject } from './project.ts'
import { type Site, startSite, torchImage, torchVersion } from './site.ts'

const suite = { ...allOf(needs.engine, commands('micromamba', 'debootstrap', 'git')), timeout: 900_000 }
const cleanup = new AsyncDisposableStack()
let site: Site

beforeAll(async () => void (site = await startSite(cleanup)), 1_200_000)
afterAll(() => cleanup.disposeAsync())

const uvOn = (python: string, args = '-r requirements.txt') =>
  `conda_python ${python}; venv; uv pip install --python "$PREFIX" ${args}`
const fromLab = (...lines: string[]) => requirements(`--index-url ${site.index.url}`, ...lines)

describe('older code', suite, () => {
  it('uses the newest Python that has wheels for a pin, and says so until the pin is gone', async () => {
    const layout = {
      // No Python has a wheel for this termcolor.
      ...requirements('PyYAML==5.4', 'termcolor==1.1.0'),
      install: uvOn('3.9'),
    }
    const project = await site.debian.verify(layout)
    const cached = await site.debian.cli(project, 'run', '--image', debianImage, 'true')
    expect(cached.stderr).toMatch(/Using Python 3\.9, because .* no wheels for pyyaml==5\.4/)

    const current = requirements('PyYAML', 'termcolor==1.1.0')
    await project.write(current.files)
    await site.debian.expectEqual(project, current)
  })

  it('keeps pkg_resources for old pins that depend on setuptools, unless they require a newer one', async () => {
    const project = await site.debian.create(requirements('PyYAML==5.4', 'zope.event==4.5.0'))
    const script = 'import importlib.util as u; print(bool(u.find_spec("pkg_resources")))'
    const command = ['--', 'python', '-c', script]
    expect(await site.debian.run(project, ...command)).toBe('True')
    expect(await site.debian.run(project, '--with', 'setuptools>=82', ...command)).toBe('False')
  })

  it('installs the Python and the packages of a date, and repeats them from the saved lock', async () => {
    const layout = {
      files: {
        'src/paper/__init__.py': 'import pkg_resources\nis_editable = "site-packages" not in __file__\n',
        'setup.py': `from setuptools import setup
setup(name="paper", version="1", packages=["paper"], package_dir={"": "src"}, install_requires=["jinja2"])`,
      },
      // The setuptools of that day cannot make an editable wheel (https://github.com/astral-sh/uv/issues/3459).
      install: uvOn('3.8', '--exclude-newer 2021-06-02T00:00:00Z .'),
      options: ['--as-of', '2021-06-01'],
      has: 'jinja2==3.0.1',
    }
    const project = await site.debian.verify(layout)
    const command = ['--name', 'dated', '--', 'sh', '-c', print('paper.is_editable')]
    expect(await site.debian.run(project, ...layout.options, ...command)).toBe('True')
    await site.debian.cli(project, 'cp', 'dated:kernel.lock.yml', '.')
    await site.debian.expectEqual(project, { ...layout, options: ['--kernel', 'kernel.lock.yml'] })
  })

  it('prefers --python to the Python of the date', () =>
    site.debian.verify({
      ...requirements('jinja2'),
      install: uvOn('3.9', '--exclude-newer 2021-02-02T00:00:00Z jinja2'),
      options: ['--python', '3.9', '--as-of', '2021-02-01'],
    }))

  it('installs a pandas whose metadata only the pip of its time accepts', async () => {
    const project = await site.debian.create(requirements('pandas'))
    const command = ['--', 'sh', '-c', print('pandas.__version__')]
    expect(await site.debian.run(project, '--as-of', '2019-07-01', ...command)).toBe('0.24.2')
  })

  it('installs a gym that newer build tools refuse, with its extra, and adds a package to it', async () => {
    const project = await site.debian.create(requirements('gym[classic_control]==0.21.0'))
    const args = ['--as-of', '2023-06-01', '--', 'python', '-c', 'import gym, pyglet; print(gym.__version__)']
    expect(await site.debian.run(project, ...args)).toBe('0.21.0')
    expect(await site.debian.run(project, '--with', 'six', ...args)).toBe('0.21.0')
  })

  it('offers setup.py if the pins beside it conflict', async () => {
    const { files } = requirements('six==1.4.1', 'python-dateutil==2.8.2')
    const project = await site.debian.create({
      files: { ...files, 'setup.py': 'import setuptools\nsetuptools.setup(name="paper")' },
    })
    const { stderr } = await site.debian.attempt(project, 'run', '--image', debianImage, 'true')
    expect(stderr).toMatch(/Failed: .*add --kernel setup\.py/)
  })

  it('refuses a date for an index without upload dates', async () => {
    await site.index.addWheel('lab-tool', '1.0')
    const project = await site.debian.create(fromLab('lab-tool'))
    const ended = await site.debian.attempt(
      project,
      'run',
      '--image',
      debianImage,
      '--as-of',
      '2026-01-01',
      'true',
    )
    expect(ended.stderr).toMatch(/Failed: .*needs upload dates, and the package index has none for lab-tool/)
  })

  describe('on an image with PyTorch', () => {
    beforeAll(() => site.index.addWheel('torch', '2.6.0'))

    it('installs PyTorch for another Python, although no requirement names it', async () => {
      const project = await site.torch.create(fromLab())
      const command = ['--python', '3.10', '--', 'python', '-c', 'import torch']
      const { stderr } = await site.torch.cli(project, 'run', '--image', torchImage, ...command)
      expect(stderr).toContain(
        `${torchVersion} of the image or environment is not used. Installed torch 2.6.0.`,
      )
    })

    it('replaces PyTorch if a companion that declares no version cannot load with it', async () => {
      await site.debian.create({
        files: {
          'pyproject.toml': pyproject({ name: 'torchaudio' }, builtBy('uv')),
          'src/torchaudio/__init__.py': `from importlib.metadata import version
if version("torch") != "2.6.0": raise OSError("libcudart.so.13: cannot open shared object file")`,
        },
        prepare: `uv build --wheel --out-dir ${site.index.directory}`,
      })
      const project = await site.torch.create(fromLab('torchaudio'))
      const command = ['--', 'python', '-c', 'import torchaudio']
      const { stderr } = await site.torch.cli(project, 'run', '--image', torchImage, ...command)
      expect(stderr).toContain('cannot load torchaudio. Installed torch 2.6.0, torchaudio 1.0.')
    })
  })
})
