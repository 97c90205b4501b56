// Follows a user from the failure of old code to a run that can be repeated.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { debianImage } from '../../setup/debian-image.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import type { Project } from './project.ts'
import { type Site, startSite } from './site.ts'

const suite = { ...allOf(needs.engine, commands('micromamba', 'debootstrap', 'git')), timeout: 600_000 }

describe('options for older code', suite, () => {
  const cleanup = new AsyncDisposableStack()
  let site: Site
  beforeAll(async () => void (site = await startSite(cleanup)), 1_200_000)
  afterAll(() => cleanup.disposeAsync())

  // Version 22 of packaging, from 2022-12-07, removed LegacyVersion.
  const files = {
    'requirements.txt': 'packaging',
    'train.py': 'import packaging.version\npackaging.version.LegacyVersion\nprint(packaging.__version__)',
  }
  const train = ['--', 'python', 'train.py']
  const commit = 'git add -A; git -c user.name=Ana -c user.email=a@b commit -qm work'
  const oldCommit = `git init -q; (export GIT_COMMITTER_DATE=2022-12-01T12:00:00Z; ${commit})`
  const failureOf = async (project: Project) =>
    (await site.debian.attempt(project, 'run', '--image', debianImage, ...train)).stderr

  it.each([
    ['a new commit on old code', `${oldCommit}; echo >> train.py; ${commit}`],
    ['old files without git', 'touch -d 2022-12-01T12:00:00Z *'],
    ['a failed build', `cp train.py setup.py; echo . > requirements.txt; ${oldCommit}`],
  ])('offers the date for %s', async (_, prepare) =>
    expect(await failureOf(await site.debian.create({ files, prepare }))).toContain('--as-of 2022-12-01'),
  )

  it("runs as of the code's commit, and repeats that from the saved lock", async () => {
    const project = await site.debian.create({ files, prepare: oldCommit })
    const options = ['--name', 'dated', '--as-of', 'commit', '--python', '3.11']
    expect(await site.debian.run(project, ...options, ...train)).toBe('21.3')
    await site.debian.cli(project, 'cp', 'dated:kernel.lock.yml', '.')
    expect(await site.debian.run(project, '--kernel', 'kernel.lock.yml', ...train)).toBe('21.3')
    await site.debian.cli(
      project,
      'environment',
      'set',
      'old',
      '--image',
      debianImage,
      '-f',
      'kernel.lock.yml',
    )
    const { stdout } = await site.debian.cli(project, 'run', '--environment', 'old', '--no-kernel', ...train)
    expect(stdout.trim()).toBe('21.3')
  })

  it("takes the date from --git, and repeats the build's notes when it is reused", async () => {
    const prepare = `${oldCommit}; git clone -q --bare . ${site.git.root}/public/old.git`
    const project = await site.debian.create({ files, prepare })
    const run = [
      'run',
      '--image',
      debianImage,
      '--git',
      `${site.git.https}/public/old.git`,
      '--as-of',
      'commit',
      ...train,
    ]
    expect((await site.debian.cli(project, ...run)).stdout.trim()).toBe('21.3')
    const { stderr } = await site.debian.cli(project, ...run)
    expect(stderr).toMatch(/as of 2022-12-01T12:00:00Z.*Using Python 3\.10/s)
    expect(stderr).not.toContain('Installing packages')
    const [build] = await site.builds().then((all) => all.slice(-1))
    await site.debian.cli(project, 'cp', `${build}:.submarine/warnings`, '.')
  })

  it('installs a Python version without packages, and one from a conda export', async () => {
    const exported =
      '_libgcc_mutex=0.1=main\npackaging=21.3=pyhd3eb1b0_0\npython=3.10.4=h12debd9_0\nsix=1.16.0=pypi_0'
    const project = await site.debian.create({ files: { ...files, 'requirements.txt': exported } })
    expect(await site.debian.run(project, '--no-kernel', '--python', '3.10', '--', 'python', '-V')).toContain(
      '3.10.',
    )
    expect(await site.debian.run(project, '--', 'sh', '-c', 'python -V; python train.py')).toMatch(
      /3\.10\.\d+\n21\.3/,
    )
  })
})
