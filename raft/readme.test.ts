import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, test } from 'vitest'

let cwd: string
beforeEach(async () => {
  cwd = await mkdtemp(path.join(os.tmpdir(), 'raft-readme-'))
})
afterEach(() => rm(cwd, { recursive: true }))

/** Returns the first program below a heading of the README, with absolute imports. */
async function example(heading: string): Promise<string> {
  const readme = await readFile(path.join(import.meta.dirname, 'README.md'), 'utf8')
  const program = /```ts\n([^]*?)```/.exec(readme.slice(readme.indexOf(`## ${heading}`)))?.[1] ?? ''
  return program.replaceAll("from './", `from '${pathToFileURL(import.meta.dirname).href}/`)
}

async function run(program: string, ...args: string[]): Promise<string> {
  await writeFile(path.join(cwd, 'example.mts'), program)
  return (await promisify(execFile)(process.execPath, ['example.mts', ...args], { cwd })).stdout
}

test('the example in the Raft README loses no data when it is killed or stopped', async () => {
  const program = await example('Quick start')
  const killed = program.replace('await driver.close()', "process.kill(process.pid, 'SIGKILL')")
  await expect(run(killed, '--create')).rejects.toMatchObject({
    signal: 'SIGKILL',
    stdout: expect.stringMatching(/^\d+ 5 5\n$/) as string,
  })
  expect(await run(program)).toMatch(/^\d+ 10 10\n$/)
  expect(await run(program)).toMatch(/^\d+ 15 15\n$/)
})

test('the RaftNode example elects a leader and commits on three members', async () => {
  expect((await run(await example('Direct use of RaftNode'))).trim().split('\n')).toEqual([
    '{ index: 3, term: 2 }',
    "1 leader term=2 leader=1 commit=3 applied=3 last=3 voters=(1 2 3) {2:replicate match=3 next=4, 3:replicate match=3 next=4} [ 'hello' ]",
    "2 follower term=2 leader=1 commit=3 applied=3 last=3 voters=(1 2 3) [ 'hello' ]",
    "3 follower term=2 leader=1 commit=3 applied=3 last=3 voters=(1 2 3) [ 'hello' ]",
  ])
})
