// Single texts from 16 clients through the gateway, against the library with all texts at hand.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { request } from 'undici'
import { presetPython, pythonEnv } from '../test/interop/models/libraries.ts'
import { type Site, startSite } from '../test/interop/models/site.ts'
import { alternate, type Goals, type Row, row } from './report.ts'

export const embeddingGoals: Goals = { 'embeddings per second': { leastRatio: 0.8 } }

const repository = 'sentence-transformers/all-MiniLM-L6-v2'
const clients = 16
const description = `${repository} on one CPU embeds texts of 5 to 100 words.
Ours: ${clients} clients send one text per request through the gateway. They and the gateway use another CPU.
Peer: one call of encode() with all texts and batches of ${clients}, which sorts the texts by length.\n`

const script = `import json, sys, time
from sentence_transformers import SentenceTransformer
model, texts = SentenceTransformer("${repository}"), json.load(sys.stdin)
model.encode(texts[:${clients}])
begun = time.perf_counter()
model.encode(texts, batch_size=${clients})
print(len(texts) / (time.perf_counter() - begun))`

async function sampleTexts(count: number): Promise<string[]> {
  const words =
    (await readFile(path.join(import.meta.dirname, '../LICENSE'), 'utf8')).match(/[A-Za-z]+/g) ?? []
  return Array.from({ length: count }, (_, at) => {
    const start = (at * 13) % (words.length - 100)
    return words.slice(start, start + 5 + ((at * 37) % 96)).join(' ')
  })
}

async function throughGateway(
  { gateway, dispatcher, authorization }: Site,
  texts: string[],
): Promise<number> {
  const queue = texts.values()
  const begun = performance.now()
  const headers = { authorization, 'content-type': 'application/json' }
  async function client() {
    for (const input of queue) {
      // The openai client asks for this encoding.
      const body = JSON.stringify({ model: 'embed', input, encoding_format: 'base64' })
      const reply = await request(`${gateway}/v1/embeddings`, { method: 'POST', headers, body, dispatcher })
      assert.equal(reply.statusCode, 200, await reply.body.text())
    }
  }
  await Promise.all(Array.from({ length: clients }, client))
  return texts.length / ((performance.now() - begun) / 1000)
}

async function inOneProcess(python: string, texts: string[]): Promise<number> {
  const running = promisify(execFile)(python, ['-c', script], { env: pythonEnv })
  running.child.stdin?.end(JSON.stringify(texts))
  return Number((await running).stdout)
}

/** Needs root on Debian, micromamba, PyPI and the Hugging Face Hub. */
export async function compareEmbeddings({ quick }: { quick: boolean }): Promise<Row[]> {
  const python = await presetPython()
  if (!python) throw new Error('This benchmark needs micromamba, PyPI and the Hugging Face Hub.')
  console.log(description)
  const texts = await sampleTexts(quick ? 320 : 800)
  await using cleanup = new AsyncDisposableStack()
  const site = await startSite(cleanup)
  await site.serve(`hf://${repository}`, '--name', 'embed', '--cpu', '1')
  const [ours = [], peer = []] = await alternate(quick ? 1 : 3, [
    () => throughGateway(site, texts),
    () => inOneProcess(python, texts),
  ])
  return [row('embeddings per second', '1/s', ours, peer)]
}
