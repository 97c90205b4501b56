import type * as Files from 'node:fs/promises'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { lockFolder } from './lock.ts'

/** Runs once, after a process has read the latest lock and before it creates its own. */
let meanwhile: (() => Promise<void>) | undefined
vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof Files>()
  const readFile = async (path: string) => {
    const text = real.readFile(path, 'utf8')
    await text.catch(() => undefined)
    const act = meanwhile
    meanwhile = undefined
    await act?.()
    return text
  }
  return { ...real, readFile }
})

test('denies the data directory lock to a slow process if another process took it meanwhile', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'submarine-lock-'))
  const path = join(directory, 'agent.lock')
  let release: (() => Promise<void>) | undefined
  meanwhile = async () => {
    await (
      await lockFolder(path)
    )()
    release = await lockFolder(path)
    expect(await readdir(directory)).toContain('agent.lock.2')
    expect(await readdir(directory)).not.toContain('agent.lock.1')
  }
  await expect(lockFolder(path)).rejects.toThrow(/in use by another agent/)
  expect(await readdir(directory)).toEqual(['agent.lock.2'])
  await release?.()
  await (
    await lockFolder(path)
  )()
  await rm(directory, { recursive: true })
})
