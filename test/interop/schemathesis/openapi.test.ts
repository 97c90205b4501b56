import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { z } from 'zod'
import { Lab } from '../../cluster/lab.ts'
import { type Issuer, startIssuer } from '../../setup/issuer.ts'
import { outside } from '../../setup/needs.ts'
import { pythonEnvironment } from '../../setup/python.ts'
import { exampleOf, lastOperations } from './examples.ts'
import { documentOf, type Operation, operationsFor, withExample } from './operations.ts'
import { seed, type Seeded } from './seed.ts'

const bin = pythonEnvironment('schemathesis==4.32.5')
/** The number of generated requests, valid or invalid, per operation. */
const fuzzed = process.env['FUZZ_EXAMPLES'] ?? '2'

/** Schemathesis must not reuse the values of responses, such as the names of the node and the admin. */
const configuration = `
[phases.examples]
fill-missing = true
operation-ordering = "none"
extra-data-sources.responses = false
[phases.fuzzing]
extra-data-sources.responses = false
`

let lab: Lab
let issuer: Issuer
let seeded: Seeded
const rawBodies = new Map<string, Uint8Array>()

/**
 * Adds the token and ends event streams, so that every route can be fuzzed. It also serves the raw bodies of examples,
 * and acts as an empty model hub and as the receiver of webhooks.
 */
const proxy = createServer((incoming, response) => {
  const { method, url: path = '' } = incoming
  if (path.startsWith('/hub/')) return void response.writeHead(404).end()
  if (path.startsWith('/sink')) return void response.end(rawBodies.get(path) ?? '{}')
  const { host, origin } = new URL(lab.agents[0]?.url ?? '')
  const headers = { ...incoming.headers, host, authorization: `Bearer ${seeded.tokens[path] ?? lab.token}` }
  const sent = request(origin, { method, path, headers, agent: false }, (answer) => {
    const { statusCode = 502, headers } = answer
    const type = headers['content-type']
    if (type?.includes('event-stream')) response.writeHead(statusCode, { 'content-type': type }).end()
    else answer.pipe(response.writeHead(statusCode, headers))
  })
  response.once('close', () => sent.destroy())
  incoming.pipe(sent.on('error', () => response.headersSent || response.writeHead(502).end()))
})
const proxyUrl = () => `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`

function urlOf(bytes: Uint8Array): string {
  const path = `/sink/${hash('sha256', bytes)}`
  rawBodies.set(path, bytes)
  return proxyUrl() + path
}

/** Runs a phase of Schemathesis. The operations that match a pattern of `last` follow in a second run. */
async function run(phase: string, checks: string[], operations: Operation[], last: RegExp[]) {
  const rank = ({ name }: Operation) => last.findIndex((pattern) => pattern.test(name))
  const sorted = operations.toSorted((a, b) => rank(a) - rank(b))
  const answers: Answer[] = []
  for (const part of Map.groupBy(sorted, (one) => rank(one) >= 0).values()) {
    await writeFile(join(lab.folder, 'openapi.json'), JSON.stringify(documentOf(part)))
    const args = `run openapi.json --url ${proxyUrl()} --checks ${checks.join()} --phases ${phase} --seed 1
      --max-examples ${fuzzed} --continue-on-failure --no-shrink --suppress-health-check all --warnings off
      --request-timeout 60 --max-redirects 0 --generation-database none --no-color --report ndjson --report-ndjson-path requests.ndjson`
    const child = spawn(join(bin ?? '', 'schemathesis'), args.split(/\s+/), { cwd: lab.folder })
    const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
    expect.soft(child.exitCode, stdout + stderr).toBe(0)
    answers.push(...answersIn(await readFile(join(lab.folder, 'requests.ndjson'), 'utf8')))
  }
  return answers
}

describe('Schemathesis', outside(bin !== undefined, 'the Python package schemathesis'), () => {
  beforeAll(async () => {
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    lab = await Lab.start({ agents: 1, env: { HF_ENDPOINT: `${proxyUrl()}/hub` } })
    const redirectUris = [`${lab.agents[0]?.url}/api/v2/login/study/callback`]
    issuer = await startIssuer({ people: {}, redirectUris })
    await writeFile(join(lab.folder, 'schemathesis.toml'), configuration)
    seeded = await seed(lab, { sink: `${proxyUrl()}/sink`, issuer: issuer.url })
  })
  afterAll(() => Promise.all([lab.stop(), issuer.stop()]).finally(() => proxy.close()))

  it('at least 85 % of all operations succeed, and the replies match the OpenAPI document', async () => {
    const { path } = seeded.values.mlflow
    const operations = operationsFor({ native: { node: undefined }, mlflow: { path }, submarine: {} })
    const checks = ['not_a_server_error', 'status_code_conformance', 'response_schema_conformance']
    const examples = operations.map((one) => withExample(one, exampleOf(one, seeded), urlOf))
    const answers = Map.groupBy(
      await run('examples', checks, examples, lastOperations),
      ({ operation }) => operation,
    )

    const failures = operations.flatMap(({ name, definition }) => {
      // The routes of a browser's login succeed with a redirect.
      const isSuccess = ({ status }: Answer) =>
        status < 300 || (status < 400 && status in (definition.responses ?? {}))
      const own = answers.get(name) ?? []
      return own.some(isSuccess) ? [] : `${name}: ${own[0]?.status ?? 'not sent'} ${own[0]?.detail ?? ''}`
    })
    const succeeded = operations.length - failures.length
    const summary = `${succeeded} of ${operations.length} operations succeeded. These did not:\n${failures.join('\n')}`
    console.log(summary)
    expect(succeeded / operations.length, summary).toBeGreaterThanOrEqual(0.85)
  })

  it(
    'returns no 5xx status for fuzzed requests to any route',
    { timeout: 300_000 * Number(fuzzed) },
    async () => {
      const operations = operationsFor(seeded.values)
      const destructive = /^DELETE(?!.*(tag|alias|members|artifacts))|\/(delete|rename|experiments\/update)$/
      const answers = await run('fuzzing', ['not_a_server_error'], operations, [destructive])
      const tried = new Set(answers.map(({ operation }) => operation))
      expect(operations.map(({ name }) => name).filter((name) => !tried.has(name))).toEqual([])
      // The token was valid until the end.
      expect((await fetch(`${proxyUrl()}/api/v2/me`)).status).toBe(200)
    },
  )
})

interface Answer {
  readonly operation: string
  readonly status: number
  /** The start of an error's message. */
  readonly detail: string
}

const Response = z.object({ status_code: z.int(), content: z.object({ $base64: z.string() }).optional() })
const Scenario = z.object({
  ScenarioFinished: z.object({
    recorder: z.object({
      label: z.string(),
      interactions: z.record(z.string(), z.object({ response: Response.nullish() })).default({}),
    }),
  }),
})

/** Returns the responses in a report of Schemathesis. */
function answersIn(report: string): Answer[] {
  const lines = report.split('\n').filter((line) => line.startsWith('{"ScenarioFinished"'))
  return lines.flatMap((line) => {
    const { label, interactions } = Scenario.parse(JSON.parse(line)).ScenarioFinished.recorder
    return Object.values(interactions).flatMap(({ response }) => {
      if (!response) return []
      const body = Buffer.from(response.content?.$base64 ?? '', 'base64').toString()
      const detail = /"(?:detail|message)":"(.*?)"[,}]/.exec(body)?.[1] ?? ''
      return { operation: label, status: response.status_code, detail: detail.slice(0, 200) }
    })
  })
}
