import { mkdtemp, rm } from 'node:fs/promises'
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
