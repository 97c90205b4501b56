import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { create } from 'tar'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { shippedAgent } from './shipped.ts'

let dir: string
beforeEach(async () => {
  dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-shipped-'))
})
afterEach(() => rm(dir, { recursive: true, force: true }))

async function ship(program: string): Promise<void> {
  for (const name of ['top/bin', 'agents']) await mkdir(path.join(dir, name), { recursive: true })
  await writeFile(path.join(dir, 'top/bin/submarine'), program)
  const file = path.join(dir, `agents/submarine-agent-0.5.0-linux-${process.arch}.tar.gz`)
  await create({ file, cwd: dir, gzip: true }, ['top'])
}

it('the packaged desktop app finds its bundled agent only on Linux', async () => {
  expect(shippedAgent(dir, '/checkout', 'linux')).toBeUndefined()
  await ship('')
  expect(shippedAgent(dir, '/checkout', 'linux')).toBeDefined()
  expect(shippedAgent(dir, '/checkout', 'darwin')).toBeUndefined()
})

it('the packaged desktop app unpacks its agent, and replaces it after an update', async () => {
  const folder = path.join(dir, 'data')
  for (const version of ['first', 'the second version, which is longer']) {
    await ship(version)
    const [program = ''] = (await shippedAgent(dir, '/checkout', 'linux')?.(folder)) ?? []
    expect(await readFile(program, 'utf8')).toBe(version)
    expect(await readdir(path.join(folder, 'agent'))).toHaveLength(1)
  }
})

it('the desktop app runs the agent from source in a checkout', async () => {
  expect(await shippedAgent(undefined, '/checkout')?.(dir)).toEqual(['node', '/checkout/cli/start.js'])
})
