import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { supervisorArguments } from './grace.ts'
import { hubCacheVariables } from './hub-cache.ts'

const run = promisify(execFile)

it.each([
  [{ HF_HOME: '~/hf' }, '/home/u1/hf/hub'],
  [{ XDG_CACHE_HOME: '/opt' }, '/opt/huggingface/hub'],
  [{ HF_HOME: '/a', HF_HUB_CACHE: '/b' }, '/b'],
  [{ TRANSFORMERS_CACHE: '/c' }, '/c'],
])('leads Hugging Face libraries to the mounted models despite %j', (given, own) => {
  const variables = hubCacheVariables(
    { hubCache: { path: '/hub', uncovered: '/uncovered' } },
    { HOME: '/home/u1', XDG_CACHE_HOME: '/cache', ...given },
    { cache: '/cache', isContainer: true },
  )
  expect(variables).toMatchObject({ HF_HUB_CACHE: '/hub', SUBMARINE_HUB_FROM_0_CACHE: own })
  expect(variables['TRANSFORMERS_CACHE']).toBe('TRANSFORMERS_CACHE' in given ? '/hub' : undefined)
})

it.each([
  ['ends', 'exit 3'],
  ['is stopped', 'trap "exit 3" TERM; kill $PPID; while :; do sleep 0.05; done 2>/dev/null'],
])("saves the downloads of a task that %s, but not a mounted model's branches", async (_, end) => {
  const cwd = await mkdtemp(path.join(os.tmpdir(), 'hub cache-'))
  onTestFinished(() => rm(cwd, { recursive: true }))
  const setup = `mkdir -p {task,own}/models--a/{refs,blobs} own/models--b
    echo imported >task/models--a/refs/main; echo mine >own/models--a/refs/main
    echo blob >own/models--a/blobs/0a; echo b >own/models--b/file`
  await run('bash', ['-c', setup], { cwd })
  const variables = hubCacheVariables(
    { hubCache: { path: `${cwd}/task` } },
    { HF_HUB_CACHE: 'own' },
    { cache: undefined, isContainer: false },
  )
  const script = `cd "$HF_HUB_CACHE"; cat models--a/refs/main models--a/blobs/0a models--b/file
    mkdir models--c; echo c >models--c/file; echo new >models--a/blobs/0b; ${end}`
  const words = [...supervisorArguments(shippedFiles.tools.task, 'host'), 'sh', '-c', script]
  const env = { ...process.env, ...variables, SUBMARINE_GRACE_SECONDS: '60' }
  await expect(run('bash', words, { cwd, env })).rejects.toMatchObject({
    code: 3,
    stdout: 'imported\nblob\nb\n',
    stderr: '',
  })
  const saved = ['a/refs/main', 'a/blobs/0b', 'c/file'].map((at) =>
    readFile(`${cwd}/own/models--${at}`, 'utf8'),
  )
  expect(await Promise.all(saved)).toEqual(['mine\n', 'new\n', 'c\n'])
})
