import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { debianImage, loadDebianImage } from '../../setup/debian-image.ts'
import { needs } from '../../setup/needs.ts'
import { startProxy } from '../serving/cluster.ts'
import { type Site, startSite, succeeded } from './site.ts'

describe('system packages', { ...needs.engine, timeout: 600_000 }, () => {
  let site: Site
  let proxy: Awaited<ReturnType<typeof startProxy>>
  const run = ['run', '--image', debianImage]
  beforeAll(async () => {
    site = await startSite(1)
    proxy = await startProxy(site.address)
    await loadDebianImage(site.docker)
    // The image is trusted only after the node has reported it.
    await vi.waitFor(() => site.hosts.cli(['image', 'get', debianImage]), { timeout: 60_000, interval: 1000 })
    await site.hosts.cli(['environment', 'settings', '--proxy', proxy.url])
  }, 900_000)
  afterAll(async () => {
    await site?.hosts.stop()
    proxy?.stop()
  })

  it('lets a member import opencv-python with --apt, and reuses the image', async () => {
    const script = ['--', 'python', '-c', 'import cv2, ctypes; ctypes.CDLL("libGL.so.1"); print("imported")']
    const files = { 'requirements.txt': 'opencv-python==4.10.0.84\n' }
    const first = await succeeded(
      site.ana([...run, '--apt', 'libgl1', '--apt', 'libglib2.0-0', ...script], files),
    )
    expect(first.stderr).toMatch(/Building an image with libgl[^]*Built the image/)
    expect(first.stdout).toContain('imported')
    const second = await succeeded(
      site.ana([...run, '--apt', 'libglib2.0-0', '--apt', 'libgl1', ...script], files),
    )
    expect(second.stderr).not.toMatch(/Building|Installing packages/)
  })

  it("compiles a pip package against the headers of an environment's apt package", async () => {
    await succeeded(site.ana(['environment', 'set', 'db', '--image', debianImage, '--apt', 'libpq-dev']))
    const args = [
      'run',
      '--environment',
      'db',
      '--',
      'python',
      '-c',
      'import psycopg2; print(psycopg2.__version__)',
    ]
    expect((await succeeded(site.ana(args, { 'requirements.txt': 'psycopg2==2.9.10\n' }))).stdout).toContain(
      '2.9.10',
    )
  })

  it("fails a run with apt's message for an unknown package", async () => {
    const { stderr } = await site.ana([...run, '--apt', 'libgl.', '--', 'true'])
    expect(stderr).toMatch(/system packages were not installed.*Unable to locate package libgl\./)
  })

  it.each(['cpu', 'cuda'])("builds the guide's %s Dockerfile on a Debian base", async (name) => {
    const context = path.join(import.meta.dirname, '../../../docs/guide/dockerfiles')
    await site.hosts.cli([
      'image',
      'build',
      context,
      '-f',
      `${context}/${name}.Dockerfile`,
      '-t',
      name,
      '--build-arg',
      `BASE=${debianImage}`,
    ])
    const { stdout } = await succeeded(site.ben(['run', '--image', name, '--', 'curl', '--version']))
    expect(stdout).toContain('libcurl')
  })

  it('says first that apt cannot reach its mirror', async () => {
    await site.hosts.cli(['environment', 'settings', '--proxy', `http://${site.address}:9`])
    const { stderr } = await site.ana([...run, '--apt', 'sl', '--', 'true'])
    expect(stderr).toMatch(/not installed.*apt cannot reach its mirror.*Failed to fetch/)
  })
})
