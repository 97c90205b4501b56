import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createClient } from '../../contract/api/client.ts'
import type { Terminal } from '../terminal.ts'
import { importFromHub } from './hub-import.ts'

/** Returns the requests of an import that finishes with the second one. */
async function requestsWith(env: Record<string, string>): Promise<unknown[]> {
  const bodies: unknown[] = []
  const client = createClient(async (_, { body }) => {
    const isDone = bodies.push(JSON.parse(body as string)) === 2
    return Response.json({ bytes: 0, total_bytes: 1, version: isDone ? {} : null })
  })
  await importFromHub({ env } as Terminal, { client }, 'tiny', { source: 'hf://org/tiny' })
  return bodies
}

it("the CLI sends the user's Hugging Face token and HF_ENDPOINT with each import request", async () => {
  const HOME = await mkdtemp(path.join(os.tmpdir(), 'hub-token-'))
  onTestFinished(() => rm(HOME, { recursive: true }))
  const source = 'hf://org/tiny'
  expect(await requestsWith({ HOME })).toEqual([{ source }, { source }])
  await mkdir(path.join(HOME, '.cache/huggingface'), { recursive: true })
  await writeFile(path.join(HOME, '.cache/huggingface/token'), 'hf_saved\n')
  expect(await requestsWith({ HOME })).toContainEqual({ source, token: 'hf_saved' })
  const env = { HOME, HF_TOKEN: 'hf_set', HF_ENDPOINT: 'https://mirror.example' }
  expect(await requestsWith(env)).toContainEqual({ source, token: 'hf_set', hub: env.HF_ENDPOINT })
})
