import { mkdir, mkdtemp, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Versions } from './versions.ts'

it('refuses to switch an agent to a version older than its installed package', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'submarine-versions-'))
  try {
    const versions = await Versions.open({ SUBMARINE_VERSIONS: directory, SUBMARINE_INSTALLED: '1.10.0' })
    expect(versions?.refusal('1.9.0')).toMatch(/installed package \(1\.10\.0\).*install the 1\.9\.0 package/)
    expect([versions?.refusal('1.10.0'), versions?.refusal('2.0.0')]).toEqual([undefined, undefined])
  } finally {
    await rm(directory, { recursive: true })
  }
})

it('lets other users run the files of a version that was unpacked with umask 077', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'submarine-versions-'))
  const at = (name: string) => path.join(directory, '2.0.0', name)
  try {
    await mkdir(at('lib'), { recursive: true, mode: 0o700 })
    await writeFile(at('lib/uv'), '', { mode: 0o700 })
    await writeFile(at('SHA256SUMS'), '', { mode: 0o600 })
    await symlink('2.0.0', path.join(directory, 'current'))
    await Versions.open({ SUBMARINE_VERSIONS: directory, SUBMARINE_INSTALLED: '1.0.0' })
    const modeOf = async (name: string) => (await stat(at(name))).mode & 0o777
    const modes = await Promise.all(['..', 'lib', 'lib/uv', 'SHA256SUMS'].map(modeOf))
    expect(modes).toEqual([0o700, 0o755, 0o755, 0o644])
  } finally {
    await rm(directory, { recursive: true })
  }
})
