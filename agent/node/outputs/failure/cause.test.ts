import { mkdtempDisposable, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { World } from '../../../api/testing/world.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext } from '../../attempt/context.ts'
import { withCause } from '../../attempt/outcome.ts'
import { causeOf } from './cause.ts'
import { withPackageHint } from './package-hint.ts'

const { signal } = new AbortController()
const missing = 'job.sh: line 3: srun: command not found'

test.each([
  ['early in a long log', [missing, ...Array<string>(2000).fill('epoch')], {}, 'step_not_run'],
  ['in dash', ['job.sh: 3: srun: not found'], {}, 'step_not_run'],
  ['with a fallback', [missing], { handles_srun: true }, undefined],
  ['in a test for it', ['job.sh: line 3: type: srun: not found'], {}, undefined],
])('judges a script that exits with 0 and misses srun %s', async (_, log, job_script, code) => {
  const attempt = {
    task: { role: 'worker' },
    workload: { spec: { roles: { worker: { job_script } } } },
    record: { startedAt: '2026-01-01', exit: { exitCode: 0 } },
  } as unknown as Attempt
  const streams = {
    size: () => 1,
    read: (_key: unknown, { tail = 0 }) => log.slice(-tail).map((l, at) => ({ value: { l, n: at + 1 } })),
  }
  const cause = await causeOf(attempt, { streams } as unknown as RunnerContext, signal)
  expect(withCause({ state: 'Succeeded' }, cause, false).reason?.code).toBe(code)
})

test('does not reveal whether the target of a symlink exists on the host', async () => {
  const world = await World.create(1)
  onTestFinished(() => world.close())
  await using code = await mkdtempDisposable(path.join(os.tmpdir(), 'code-'))
  await symlink(process.execPath, path.join(code.path, 'requirements.txt'))
  await writeFile(path.join(code.path, 'setup.py'), '')
  const env = { KERNEL_FILE: 'environment.yml', KERNEL_CONDA: 'a' }
  const attempt = {
    task: {},
    record: {},
    workload: { build: {}, spec: { code: {}, roles: { build: { env } } } },
  }
  const context = { cluster: world.cluster, folders: { of: () => ({ code: code.path }) } }
  expect(
    await withPackageHint(
      attempt as unknown as Attempt,
      context as unknown as RunnerContext,
      { error: '' },
      signal,
    ),
  ).toMatchObject({ args: { file: 'setup.py' } })
})
