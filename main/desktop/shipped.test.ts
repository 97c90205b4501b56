import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { shippedAgent } from './shipped.ts'

let dir: string
beforeEach(async () => {
  dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-shipped-'))
})
afterEach(() => rm(dir, { recursive: true, force: true }))

it('the packaged desktop app finds its bundled agent only on Linux', async () => {
  expect(shippedAgent(dir, '/checkout')).toBeUndefined()
  const program = path.join(dir, 'agent/bin/submarine')
  await mkdir(path.dirname(program), { recursive: true })
  await writeFile(program, '')
  expect(shippedAgent(dir, '/checkout')).toEqual([program])
  expect(shippedAgent(dir, '/checkout', 'darwin')).toBeUndefined()
})

it('the desktop app runs the agent from source in a checkout', () => {
  expect(shippedAgent(undefined, '/checkout')).toEqual(['node', '/checkout/cli/start.js'])
})
