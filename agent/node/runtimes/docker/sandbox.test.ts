import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { DockerSandbox } from './sandbox.ts'

vi.mock('node:fs/promises', async (original) => ({
  ...(await original<object>()),
  statfs: async () => ({ files: 1e6, ffree: 10, blocks: 1e7, bsize: 4096 }),
}))

test('refuses to start a sandboxed Git operation when the disk is almost out of inodes', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'sandbox-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const space = { check: () => undefined }
  const sandbox = new DockerSandbox({ engine: {} as never, network: async () => '', directory, space })
  await expect(
    sandbox.run(
      { operation: 'git', input: { url: 'https://git.lab.example/a.git' }, user: { uid: 1, groups: [] } },
      { signal: new AbortController().signal, take: () => undefined },
    ),
  ).rejects.toThrow('only 10 inodes are free')
})
