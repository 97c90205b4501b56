import { mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { BuildLog, StepFailure } from './build-log.ts'

it("finds apt's error when it arrives in the middle of a progress line", async () => {
  const directory = await mkdtemp(path.join(os.tmpdir(), 'build-log-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const file = path.join(directory, 'log')
  const log = new BuildLog(file)
  await log.print('W: Failed to fetch http://mirror/InRelease  Could not connect to mirror:80\n')
  await log.print('Reading state information...')
  await log.print('E: Unable to locate package sl\n')
  await log.fail(new StepFailure(100))
  expect(await readFile(file, 'utf8')).toMatch(/^Error: apt cannot reach its mirror\..*Failed to fetch/m)
})
