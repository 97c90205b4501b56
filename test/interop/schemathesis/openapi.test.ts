import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { z } from 'zod'
import { Lab } from '../../cluster/lab.ts'
import { outside } from '../../setup/needs.ts'
import { pythonEnvironment } from '../../setup/python.ts'
import { documentOf, type Operation, operationsFor } from './operations.ts'
import { seed } from './seed.ts'

const bin = pythonEnvironment('schemathesis==4.32.5')
/** The number of requests, valid or invalid, per operation. */
const examples = process.env['FUZZ_EXAMPLES'] ?? '2'

let lab: Lab
let seeded: Awaited<ReturnType<typeof seed>>

/** Adds the token, ends event streams and acts as an empty model hub, so that every route can be fuzzed. */
const proxy = createServer((incoming, response) => {
  const { method, url: path = '' } = incoming
  if (path.startsWith('/hub/')) return void response.writeHead(404).end()
  const { host, origin } = new URL(lab.agents[0]?.url ?? '')
  const token = path === '/api/v2/login' ? seeded.spareToken : lab.token
  const headers = { ...incoming.headers, host, authorization: `Bearer ${token}` }
  const sent = request(origin, { method, path, headers, agent: false }, (answer) => {
    const { statusCode = 502, headers } = answer
    if (headers['content-type']?.includes('event-stream')) response.writeHead(statusCode).end()
    else answer.pipe(response.writeHead(statusCode, headers))
  })
  response.once('close', () => sent.destroy())
  incoming.pipe(sent.on('error', () => response.headersSent || response.writeHead(502).end()))
})
const proxyUrl = () => `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`

beforeAll(async () => {
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  lab = await Lab.start({ agents: 1, env: { HF_ENDPOINT: `${proxyUrl()}/hub` } })
  seeded = await seed(lab)
})
afterAll(() => lab.stop().finally(() => proxy.close()))

async function fuzz(operations: Operation[]): Promise<Map<string, number[]>> {
  await writeFile(join(lab.folder, 'openapi.json'), JSON.stringify(documentOf(operations)))
  const args = `run openapi.json --url ${proxyUrl()} --checks not_a_server_error --phases fuzzing --seed 1
    --max-examples ${examples} --continue-on-failure --no-shrink --suppress-health-check all --warnings off
    --request-timeout 60 --max-redirects 0 --generation-database none --no-color --report ndjson --report-ndjson-path requests.ndjson`
  const child = spawn(join(bin ?? '', 'schemathesis'), args.split(/\s+/), { cwd: lab.folder })
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  expect.soft(child.exitCode, stdout + stderr).toBe(0)
  return answersIn(await readFile(join(lab.folder, 'requests.ndjson'), 'utf8'))
}

it(
  'returns no 5xx status for fuzzed requests to any route',
  { ...outside(bin !== undefined, 'the Python package schemathesis'), timeout: 300_000 * Number(examples) },
  async () => {
    const operations = operationsFor(seeded)
    const isDestructive = ({ name }: Operation) =>
      /^DELETE(?!.*(tag|alias|members|artifacts))|\/(delete|rename|experiments\/update)$/.test(name)
    const answers = new Map([
      ...(await fuzz(operations.filter((one) => !isDestructive(one)))),
      ...(await fuzz(operations.filter(isDestructive))),
    ])
    const names = operations.map(({ name }) => name)
    expect(names.filter((name) => !answers.has(name))).toEqual([])
    for (const api of [/ \/api\/v2/, / \/mlflow/, / \/api\/(?!v2)/, / \/gateway/]) {
      const all = names.filter((name) => api.test(name))
      const succeeded = all.filter((name) => answers.get(name)?.some((status) => status < 300))
      console.log(
        `${api.source}: ${all.length} operations were tried, and ${succeeded.length} also succeeded`,
      )
      expect.soft(succeeded.length, api.source).toBeGreaterThan(all.length / 3)
    }
    // The token was valid until the end.
    expect((await fetch(`${proxyUrl()}/api/v2/me`)).status).toBe(200)
  },
)

const Scenario = z.object({
  ScenarioFinished: z.object({
    recorder: z.object({
      label: z.string(),
      interactions: z.record(z.string(), z.object({ response: z.object({ status_code: z.int() }) })),
    }),
  }),
})

/** Returns the response statuses by operation. */
function answersIn(report: string): Map<string, number[]> {
  const answers = new Map<string, number[]>()
  for (const line of report.split('\n').filter((line) => line.startsWith('{"ScenarioFinished"'))) {
    const { label, interactions } = Scenario.parse(JSON.parse(line)).ScenarioFinished.recorder
    const statuses = Object.values(interactions).map(({ response }) => response.status_code)
    if (statuses.length > 0) answers.set(label, [...(answers.get(label) ?? []), ...statuses])
  }
  return answers
}
