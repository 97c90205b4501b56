import { execFileSync } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Client } from '../../contract/index.ts'
import { demoSpec } from './experiment.ts'

it('starts Node from a clone whose path has spaces, on a machine without Python', async () => {
  const clone = await mkdtemp(path.join(tmpdir(), "Ana's projects "))
  const { execPath } = process
  onTestFinished(async () => {
    process.execPath = execPath
    vi.unstubAllEnvs()
    await rm(clone, { recursive: true })
  })
  process.execPath = path.join(clone, 'node')
  await writeFile(process.execPath, '#!/bin/sh\necho "$1"', { mode: 0o755 })
  vi.stubEnv('PATH', clone)
  const client = { raw: () => Promise.resolve(Response.json({ sha256: '0' })) } as unknown as Client
  const { command } = await demoSpec(client, undefined)
  expect(execFileSync('/bin/sh', ['-c', command as string], { encoding: 'utf8' })).toBe('train.mjs\n')
})
