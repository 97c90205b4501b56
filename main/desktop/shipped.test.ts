import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { shippedAgent } from './shipped.ts'

let folder: string
beforeEach(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), 'submarine-shipped-'))
})
afterEach(() => rm(folder, { recursive: true, force: true }))

it('finds the agent of a packaged app, only on Linux', async () => {
  expect(shippedAgent(folder, '/checkout')).toBeUndefined()
  const program = path.join(folder, 'agent/bin/submarine')
  await mkdir(path.dirname(program), { recursive: true })
  await writeFile(program, '')
  expect(shippedAgent(folder, '/checkout')).toEqual([program])
  expect(shippedAgent(folder, '/checkout', 'darwin')).toBeUndefined()
})

it('runs the agent from source in a checkout', () => {
  expect(shippedAgent(undefined, '/checkout')).toEqual(['node', '/checkout/cli/start.js'])
})
