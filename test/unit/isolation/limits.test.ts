import { request } from 'node:http'
import { connect } from 'node:net'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { createZstdCompress } from 'node:zlib'
import { Header } from 'tar'
import { expect, test, vi } from 'vitest'
import type { Client, ExperimentInput } from '../../../contract/index.ts'
import { withMembers } from './members.ts'

const lab = withMembers()
const MiB = 1024 ** 2
const numbered = <T>(count: number, prefix: string, value: T) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, value]))
const variables = (count: number) => numbered(count, 'V', 'x'.repeat(32_000))
const submit = (by: Client, more: Partial<ExperimentInput>, query: { dry_run?: '1' } = {}) =>
  by.call('experiments.create', { query, body: { name: 'x', command: 'true', ...more } })

/** Submits until the agent refuses, at most `limit` times. */
async function submitUntilRefused(limit: number, more: Partial<ExperimentInput>) {
  for (let accepted = 0; accepted < limit; accepted++) {
    const refusal = await submit(lab.mallory, more).then(
      () => undefined,
      (error: unknown) => error,
    )
    if (refusal) return { accepted, refusal }
  }
  return { accepted: limit }
}

test.each([
  [15, 1024, 400],
  [110, 1024, 413],
  [2, 64, 400],
])(
  'rejects an oversized job spec with %d large environment variables and %d roles',
  async (count, roles, status) => {
    const spec = { env: variables(count), roles: numbered(roles, 'r', {}) }
    await expect(submit(lab.mallory, spec, { dry_run: '1' })).rejects.toMatchObject({ status })
  },
)

test.each<[string, Partial<ExperimentInput>, number]>([
  ['large specs', { env: variables(8) }, 65],
  ['large arrays', { array: '0-1023' }, 10],
])('limits %s per user and keeps list responses small', async (_, spec, limit) => {
  expect(await submitUntilRefused(100, spec)).toMatchObject({ accepted: limit, refusal: { status: 429 } })
  await submit(lab.ana, {})
  const { items } = await lab.admin.call('experiments.list', {})
  expect(items).toHaveLength(limit + 1)
  expect(JSON.stringify(items).length).toBeLessThan(MiB / 10)
  await lab.mallory.call('experiments.stop', {
    params: { experiment: items.find(({ owner }) => owner === 'mallory')?.id ?? '' },
  })
  await submit(lab.mallory, spec)
})

test('splits a list of experiments with large tags into smaller pages', async () => {
  for (let at = 0; at < 30; at++) {
    const { id } = await submit(lab.mallory, {})
    await lab.mallory.call('experiments.edit', {
      params: { experiment: id },
      body: { tags: numbered(64, 't', 'x'.repeat(1000)) },
    })
  }
  const first = await lab.admin.call('experiments.list', {})
  const second = await lab.admin.call('experiments.list', {
    query: { page_token: first.next_page_token ?? '' },
  })
  expect(JSON.stringify(first).length).toBeLessThan(1.1 * MiB)
  expect(new Set([...first.items, ...second.items].map(({ id }) => id)).size).toBe(30)
})

test("the API limits each user's open event streams, and sends only job summaries on them", async () => {
  const end = new AbortController()
  const watch = (token: string) =>
    lab.served.fetch('/api/v2/watch?kinds=experiment', {
      headers: { authorization: `Bearer ${token}` },
      signal: end.signal,
    })
  const streams = await Promise.all(Array.from({ length: 300 }, () => watch(lab.mallory.token)))
  expect(Map.groupBy(streams, ({ status }) => status).get(429)).toHaveLength(300 - 64)
  for await (const { data } of lab.admin.events('watch', { query: { kinds: 'experiment' } })) {
    if (data.kind === 'bookmark') await submit(lab.mallory, { array: '0-1023', env: variables(7) })
    if (data.kind !== 'experiment') continue
    expect(JSON.stringify(data).length).toBeLessThan(2000)
    break
  }
  end.abort()
  await vi.waitFor(() => lab.mallory.raw('watch', {}), 10_000)
})

/** A request whose body never ends. `status` is set when it is answered. */
function slowRequest(path: string, type: string) {
  const headers = { authorization: `Bearer ${lab.mallory.token}`, 'content-type': type }
  const sending = request(`${lab.served.origin}/api/v2/${path}`, { method: 'POST', headers })
  const slow = { status: 0, end: () => sending.destroy() }
  sending.on('error', () => undefined).on('response', ({ statusCode = 0 }) => (slow.status = statusCode))
  sending.write('{')
  return slow
}

test.each([
  ['blobs', 'application/octet-stream', 16, 8],
  ['images', 'application/octet-stream', 16, 8],
  ['experiments', 'application/json', 550, 6],
])(
  "one user's slow requests to /%s do not block another user's requests",
  async (path, type, count, refused) => {
    const slow = Array.from({ length: count }, () => slowRequest(path, type))
    await vi.waitFor(() => expect(slow.filter(({ status }) => status === 429)).toHaveLength(refused), 20_000)
    await lab.ana.raw('blobs.create', {}, Buffer.from('code'))
    await submit(lab.ana, {})
    for (const one of slow) one.end()
    await vi.waitFor(() => lab.mallory.raw('blobs.create', {}, Buffer.from('code')), 10_000)
    await vi.waitFor(() => submit(lab.mallory, {}), 10_000)
  },
)

test('the API server disconnects a client that leaves thousands of responses unread', async () => {
  const socket = connect(Number(new URL(lab.served.origin).port), '127.0.0.1').on('error', () => undefined)
  const closed = new Promise((resolve) => socket.once('close', resolve))
  const flood = `GET /api/v2/openapi.json HTTP/1.1\r\nHost: ${lab.served.host}\r\n\r\n`.repeat(3000)
  let received = 0
  socket
    .on('data', (bytes: Buffer) => void ((received += bytes.length) > 500 * MiB && socket.destroy()))
    .write(flood)
  await closed
  expect(received).toBeLessThan(500 * MiB)
  await submit(lab.ana, {})
})

test('limits the size of the API error for a request with thousands of unknown fields', async () => {
  await expect(submit(lab.mallory, numbered(5000, 'wrong', 0))).rejects.toMatchObject({
    errors: { length: 50 },
  })
  await expect(submit(lab.mallory, numbered(50_000, 'wrong', 0))).rejects.toMatchObject({ status: 413 })
  const anonymous = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(numbered(9000, 'wrong', 0)),
  }
  expect((await lab.served.fetch('/api/v2/login', anonymous)).status).toBe(413)
})

test('rejects a zstd decompression bomb before decompressing it', async () => {
  const header = new Header({ path: 'zeros', type: 'File', size: 1024 * MiB })
  header.encode()
  const parts = [header.block, ...Array<Buffer>(1024).fill(Buffer.alloc(MiB))]
  const bomb = await buffer(Readable.from(parts).pipe(createZstdCompress()))
  const before = process.resourceUsage().maxRSS
  await expect(lab.mallory.raw('images.import', {}, new Uint8Array(bomb))).rejects.toMatchObject({
    status: 400,
  })
  expect((process.resourceUsage().maxRSS - before) * 1024).toBeLessThan(300 * MiB)
})

test('limits the secrets that each user can store', async () => {
  const put = (by: Client, secret: string) =>
    by.call('secrets.put', { params: { secret }, body: { value: 'x' } })
  for (let at = 0; at < 200; at++) await put(lab.mallory, `s${at}`)
  await expect(put(lab.mallory, 'one-more')).rejects.toMatchObject({ status: 429 })
  await put(lab.mallory, 's0')
  await put(lab.ana, 's0')
})

test("the permission query `can-i` does not reveal that another user's secret exists", async () => {
  await lab.ana.call('secrets.put', { params: { secret: 'token' }, body: { value: 'x' } })
  const body = { action: 'node:read', object: { kind: 'secret', id: 'ana/token' } } as const
  expect(await lab.mallory.call('auth.can_i', { body })).toEqual({ allowed: false })
})
