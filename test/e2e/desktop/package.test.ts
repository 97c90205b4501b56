// Builds the desktop packages offline with electron-builder, from an Electron stub that has only the fuses.
import { execFile } from 'node:child_process'
import { access, chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { create } from 'tar'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { packageConsole } from '../../../resources/console-package/package.ts'

const exec = promisify(execFile)
/**
 * @electron/fuses searches the binary for this text. A version, a length and one character per fuse follow.
 */
const sentinel = 'dL7pKGdnNz796PbbjQWNKmHXBZaB9tsX'
const switches = '10110011'

interface Entry {
  readonly files?: Readonly<Record<string, Entry>>
  readonly offset?: string
  readonly size?: number
}

/** Reads an asar archive: the header sizes, the JSON header, then the file contents. */
async function readArchive(file: string): Promise<Map<string, Buffer>> {
  const archive = await readFile(file)
  const start = 8 + archive.readUInt32LE(4)
  const length = archive.readUInt32LE(12)
  const found = new Map<string, Buffer>()
  const walk = ({ files = {} }: Entry, directory: string) => {
    for (const [name, entry] of Object.entries(files)) {
      const from = start + Number(entry.offset)
      if (entry.files) walk(entry, `${directory}${name}/`)
      else found.set(directory + name, archive.subarray(from, from + (entry.size ?? 0)))
    }
  }
  walk(JSON.parse(archive.subarray(16, 16 + length).toString()) as Entry, '')
  return found
}

describe('packages of the desktop app', () => {
  let directory: string
  let deb: string
  let unpacked: string
  beforeAll(async () => {
    directory = await mkdtemp(path.join(os.tmpdir(), 'submarine-packages-'))
    const stub = path.join(directory, 'electron')
    await mkdir(path.join(stub, 'resources'), { recursive: true })
    const wire = Buffer.concat([
      Buffer.from(sentinel),
      Buffer.from([1, switches.length]),
      Buffer.from(switches),
    ])
    for (const name of ['electron', 'chrome-sandbox', 'LICENSE', 'LICENSES.chromium.html', 'version'])
      await writeFile(path.join(stub, name), name === 'electron' ? wire : name)
    await chmod(path.join(stub, 'electron'), 0o755)
    await mkdir(path.join(directory, 'agent/bin'), { recursive: true })
    await writeFile(path.join(directory, 'agent/bin/submarine'), '#!/bin/sh\n', { mode: 0o755 })
    const agent = path.join(directory, 'submarine-agent-0.1.0-linux-x64.tar.gz')
    await create({ file: agent, cwd: directory, gzip: true }, ['agent'])
    const outDir = path.join(directory, 'out')
    const artifacts = await packageConsole({
      targets: ['dir', 'deb'],
      arch: 'x64',
      electron: stub,
      agents: [agent],
      outDir,
    })
    deb = artifacts.find((file) => file.endsWith('.deb')) ?? ''
    unpacked = artifacts.find((file) => file.endsWith('-unpacked')) ?? ''
  }, 600_000)
  afterAll(() => rm(directory, { recursive: true, force: true }))

  it('the desktop app package contains only the build output, without sources or build tools', async () => {
    const files = await readArchive(path.join(unpacked, 'resources/app.asar'))
    const tops = new Set([...files.keys()].map((name) => name.split('/').slice(0, 2).join('/')))
    expect([...tops].toSorted()).toEqual(['main/out', 'package.json', 'renderer/dist'])
    for (const name of [
      'main/out/index.js',
      'main/out/preload.cjs',
      'main/out/tray.png',
      'renderer/dist/index.html',
    ])
      expect(files.get(name)?.length, name).toBeGreaterThan(100)
    expect(JSON.parse(files.get('package.json')?.toString() ?? '')).toMatchObject({
      main: 'main/out/index.js',
      type: 'module',
    })
  })

  it('the packaged desktop app has every Electron security flag (fuse) set to its secure value', async () => {
    const binary = await readFile(path.join(unpacked, 'submarine-console'), 'latin1')
    const at = binary.indexOf(sentinel) + sentinel.length + 2
    // run as Node, encrypted cookies, NODE_OPTIONS, inspect, asar integrity, asar only, own snapshot, file:// privileges
    expect(binary.slice(at, at + 8)).toBe('01001100')
  })

  it("the desktop app's Debian package has a menu entry, an AppArmor profile and the agent", async () => {
    expect(path.basename(deb)).toMatch(/^submarine-console_[\d.]+_amd64\.deb$/)
    const { stdout: control } = await exec('dpkg-deb', ['-f', deb])
    expect(control).toMatch(/^Package: submarine-console$/m)
    expect(control).toMatch(/^Architecture: amd64$/m)
    expect(control).toMatch(/^Depends: .*libgtk-3-0/m)
    const root = path.join(directory, 'root')
    await exec('dpkg-deb', ['-R', deb, root])
    const text = (name: string) => readFile(path.join(root, name), 'utf8')
    expect(await text('DEBIAN/postinst')).toContain('/etc/apparmor.d/submarine-console')
    expect(await text('DEBIAN/postrm')).toContain('update-alternatives --remove')
    for (const script of ['postinst', 'postrm']) await exec('sh', ['-n', path.join(root, 'DEBIAN', script)])
    const app = 'opt/submarine-console'
    expect(await text(`${app}/resources/apparmor-profile`)).toContain('userns,')
    await access(path.join(root, app, 'resources/agents/submarine-agent-0.1.0-linux-x64.tar.gz'))
    // The CI workflow starts this link.
    expect(await text('DEBIAN/postinst')).toContain("'/usr/bin/submarine-console'")
    const asar = await readArchive(path.join(root, app, 'resources/app.asar'))
    const { desktopName } = JSON.parse(String(asar.get('package.json'))) as { desktopName: string }
    const entry = await text(`usr/share/applications/${desktopName}`)
    expect(entry).toContain(`StartupWMClass=${path.basename(desktopName, '.desktop')}\n`)
    expect(entry).toMatch(/^Exec=\/opt\/submarine-console\/submarine-console %U$/m)
    expect(entry).toMatch(/^Name=Submarine Console$/m)
    await exec('md5sum', ['--quiet', '-c', 'DEBIAN/md5sums'], { cwd: root })
  })
})
