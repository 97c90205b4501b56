// Projects run on Kubernetes with the packages that their own tools install, or are refused at submission.
import { writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { debianImage } from '../../setup/debian-image.ts'
import { allOf, commands } from '../../setup/needs.ts'
import type { Layout } from '../projects/comparison.ts'
import { extension, layouts, locked, print, requirements } from '../projects/layouts.ts'
import { type Site, startSite } from '../projects/site.ts'
import { Kubernetes, needsKubernetes } from './kubernetes.ts'

const suite = { ...allOf(needsKubernetes, commands('debootstrap', 'git', 'gcc')), timeout: 600_000 }

describe('projects on Kubernetes', suite, () => {
  const cleanup = new AsyncDisposableStack()
  let site: Site
  async function onKubernetes({ options = [], ...layout }: Layout): Promise<void> {
    await site.debian.verify({ ...layout, options: [...options, '--cluster', 'big', '--cpu', '1'] })
  }

  beforeAll(async () => {
    const kubernetes = cleanup.adopt(await Kubernetes.start(), (one) => one.stop())
    site = await startSite(cleanup)
    const { host, engine } = site.hosts.machine('gpu-1')
    await kubernetes.importImage(await engine.docker.getImage(debianImage).get())
    const kubeconfig = `${site.hosts.directory}/kubeconfig`
    await writeFile(kubeconfig, await kubernetes.connect(host.address))
    await site.hosts.cli([
      'cluster',
      'compute',
      'add',
      'big',
      '--kubeconfig',
      kubeconfig,
      '--namespace',
      'ml',
    ])
  }, 1_800_000)
  afterAll(() => cleanup.disposeAsync(), 120_000)

  it.each(['extras and groups in a poetry.lock', 'a conda file whose pip section has -r and -e'])(
    "gives a pod the packages of the project's own tool for %s",
    (title) => onKubernetes(layouts[title]!),
  )

  it('gives a pod the compiled extension of a project', () => onKubernetes(extension))

  it('adds the packages of --with to those of a requirements.txt', () =>
    onKubernetes({
      ...requirements('six==1.15.0'),
      install: 'pip install -r requirements.txt idna==3.7',
      options: ['--with', 'idna==3.7'],
    }))

  it('uses the packages of a uv.lock when a shell script calls `uv run`', async () => {
    const files = { ...locked.files, 'train.sh': `uv run ${print('six.__version__')}\n` }
    const project = await site.debian.create({ ...locked, files })
    expect(await site.debian.run(project, '--cluster', 'big', '--', 'sh', 'train.sh')).toBe('1.15.0')
  })

  it('refuses system packages and an image that was built from a Dockerfile', async () => {
    const project = await site.debian.create({ files: { Dockerfile: `FROM ${debianImage}\nENV A=1\n` } })
    await site.debian.cli(project, 'image', 'build', '-t', 'admin/tool:v1', '.')
    const refusal = async (...options: string[]) =>
      (await site.debian.attempt(project, 'run', '--cluster', 'big', ...options, '--', 'true')).stderr
    expect(await refusal('--image', 'admin/tool:v1')).toContain('does not support imported or built images')
    expect(await refusal('--image', debianImage, '--apt', 'jq')).toContain(
      'does not support adding system packages (jq)',
    )
  })
})
