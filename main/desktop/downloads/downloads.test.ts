import { hash } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { ProblemError } from '../../../contract/api/problem.ts'
import { downloadChannels } from '../../bridge/downloads.ts'
import { CurrentCluster } from '../current-cluster.ts'
import { Downloads } from './downloads.ts'

type Responder = (response: http.ServerResponse, request: http.IncomingMessage) => unknown

const content = Buffer.alloc(100_000, 'weights')
const file = { url: '/api/v2/file', name: 'model.pt' }
let server: http.Server
/** Each request takes the next responder, and the last one stays. */
let responders: Responder[]
let directory: string
let chosen: string
let suggested: string[]
let reports: string[]
let cluster: CurrentCluster
let downloads: Downloads

const open = (limitMs = 60_000) =>
  new Downloads(cluster, {
    askWhereToSave: async (name) => (suggested.push(name), chosen && path.join(directory, chosen)),
    report: (message, cause) => reports.push(`${message} ${String(cause)}`),
    retry: { limitMs, pauseMs: 1 },
  })

beforeEach(async () => {
  server = http.createServer((request, response) =>
    (responders.length > 1 ? responders.shift() : responders[0])?.(response, request),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'submarine-downloads-'))
  responders = [whole]
  chosen = 'saved'
  suggested = []
  reports = []
  cluster = new CurrentCluster()
  cluster.select({
    id: 'c1',
    name: 'lab',
    addresses: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`],
  })
  cluster.loggedIn('token')
  downloads = open()
})
afterEach(() => {
  cluster.select(undefined)
  server.close().closeAllConnections()
  fs.rmSync(directory, { recursive: true })
})

const headers = {
  etag: '"1"',
  'content-length': content.length,
  'repr-digest': `sha-256=:${hash('sha256', content, 'base64')}:`,
}
const whole: Responder = (response) => response.writeHead(200, headers).end(content)
const half: Responder = (response) => response.writeHead(200, headers).write(content.subarray(0, 50_000))
const unreachable: Responder = (response) =>
  response
    .writeHead(503, { 'content-type': 'application/problem+json' })
    .end(JSON.stringify(new ProblemError('node_unreachable').toProblem()))
const names = () => fs.readdirSync(directory)
const saved = (name = '') => fs.readFileSync(path.join(directory, chosen, name))
const views = async () => (await downloads.handlers['downloads.watch']({ waitForOne: true })).downloads
const untilHalf = () =>
  vi.waitFor(async () => expect(await views()).toMatchObject([{ bytes: 50_000 }]), 10_000)

it('a desktop download has no name until it is complete, and resumes after an outage', async () => {
  const rest: Responder = (response, request) => {
    const from = Number(/\d+/.exec(request.headers.range ?? '')?.[0])
    if (!from) return half(response, request)
    return response.writeHead(206, { etag: '"1"' }).end(content.subarray(from))
  }
  responders = [half, unreachable, unreachable, rest]
  const ended = downloads.start(file)
  await untilHalf()
  expect(names()).not.toContain('saved')
  server.closeAllConnections()
  expect(await ended).toBe(path.join(directory, 'saved'))
  expect([names(), saved().equals(content), reports]).toEqual([['saved'], true, []])
})

it('a desktop download of an export starts again if it does not end cleanly', async () => {
  responders = [
    (response) => response.write('a,b\n1', () => response.destroy()),
    (response) => response.end('a,b\n1,2\n'),
  ]
  await downloads.start(file)
  expect(saved().toString()).toBe('a,b\n1,2\n')
})

it('only its owner can read a backup that the desktop app has saved', async () => {
  const target = await downloads.start({ name: 'backup', url: '/api/v2/cluster/backup', json: '{}' })
  expect(fs.statSync(target).mode & 0o777).toBe(0o600)
})

it.each<[string, Responder]>([
  [
    'checksum mismatch',
    (response) => response.writeHead(200, headers).end(Buffer.alloc(content.length, 'x')),
  ],
  ['Check the connection', unreachable],
  ['HTTP 404', (response) => response.writeHead(404).end()],
])(
  'a failed desktop download says "%s", and keeps the file that it was to replace',
  async (why, responder) => {
    responders = [responder]
    fs.writeFileSync(path.join(directory, chosen), 'old')
    expect(await open(0).start(file)).toBe('')
    expect(reports).toEqual([expect.stringMatching(`^saved was not downloaded.*${why}`)])
    expect([names(), saved().toString()]).toEqual([['saved'], 'old'])
  },
)

it.each<[string, () => unknown, number]>([
  ['a cancel', async () => downloads.handlers['downloads.cancel']({ id: (await views())[0]?.id ?? '' }), 0],
  ['quitting', () => downloads.cancelAll(), 0],
  ['a logout', () => cluster.loggedOut(), 1],
])('a desktop download leaves nothing after %s', async (_, stop, failures) => {
  responders = [half]
  const ended = downloads.start(file)
  await untilHalf()
  await stop()
  expect([await ended, names(), reports.length, downloads.count]).toEqual(['', [], failures, 0])
})

it('a desktop download does not replace a file that appeared after the dialog', async () => {
  responders = [(...args) => (fs.writeFileSync(path.join(directory, chosen), 'other'), whole(...args))]
  await downloads.start(file)
  expect([saved().toString(), reports]).toEqual(['other', [expect.stringContaining('was created during')]])
})

it('a desktop download saves a file whose name has the maximum length', async () => {
  chosen = '长'.repeat(85)
  await downloads.start(file)
  expect(names()).toEqual([chosen])
})

it('the page and the agent can suggest only a plain name for a download', async () => {
  chosen = ''
  responders = [
    (response) =>
      response
        .writeHead(200, { 'content-disposition': "attachment; filename*=UTF-8''..%2F%E9%95%BF%0A" })
        .end(),
  ]
  await downloads.start({ url: file.url })
  for (const name of ['/etc/passwd', '..']) await downloads.start({ name, content: new Uint8Array(1) })
  expect([suggested, names()]).toEqual([['..-长%0A', '-etc-passwd', 'download'], []])
})

it.each([
  { url: '@elsewhere.invalid/api/' },
  { url: '/api/../metrics' },
  { url: '/api/v2/login', json: '{}' },
  { ...file, target: '/etc/passwd' },
])('the bridge refuses the download %j', (request) => {
  expect(downloadChannels['downloads.start'].in.safeParse(request).success).toBe(false)
})

const entry = (at: string, more = {}) => ({
  path: at,
  type: 'file',
  mode: 0o755,
  mtime_us: 0,
  bytes: content.length,
  sha256: hash('sha256', content),
  ...more,
})
const listingOf = (response: http.ServerResponse, items: object[], next_page_token: string | null = null) =>
  response
    .writeHead(200, { 'content-type': 'application/json' })
    .end(JSON.stringify({ items, next_page_token }))
function downloadDirectory(directory: object, ...items: object[]) {
  responders = [(response) => listingOf(response, items), unreachable, whole]
  return downloads.start(downloadChannels['downloads.start'].in.parse({ name: 'top', directory }))
}
const volume = { kind: 'volume', volume: 'home', path: 'top' }

it.each([volume, { kind: 'model', model: 'ana/iris', version: '1', path: 'top' }])(
  'the desktop app saves a directory of a $kind with its symlinks, and never merges it into another',
  async (source) => {
    const items = [
      entry('top/a/run'),
      entry('top/empty', { type: 'directory' }),
      entry('top/latest', { type: 'symlink', target: 'a' }),
    ]
    await downloadDirectory(source, ...items)
    expect([names(), saved('latest/run').equals(content), reports]).toEqual([['saved'], true, []])
    expect(fs.readdirSync(path.join(directory, chosen))).toEqual(['a', 'empty', 'latest'])
    await downloadDirectory(source, ...items)
    expect(reports).toEqual([expect.stringContaining('already exists')])
  },
)

it.each([
  ['leads outside', entry('top/../../escaped')],
  ['name too long', entry(`top/${'长'.repeat(86)}`)],
  ['checksum mismatch', entry('top/a', { sha256: '0'.repeat(64) })],
])('a directory download fails as a whole if one entry fails with "%s"', async (why, bad) => {
  await downloadDirectory(volume, entry('top/good'), bad)
  expect([names(), reports]).toEqual([[], [expect.stringContaining(why)]])
})

const downloadVolume = () =>
  downloads.start(downloadChannels['downloads.start'].in.parse({ name: 'top', directory: volume }))

it("a directory's file cannot take the place of another file's verified download", async () => {
  const part = `.submarine-${hash('sha256', 'run').slice(0, 16)}-${hash('sha256', content).slice(0, 12)}.part`
  const impostor = entry(`top/${part}`, { bytes: 4, sha256: hash('sha256', 'evil') })
  responders = [
    (response) => listingOf(response, [impostor, entry('top/run')]),
    async (response, request) => {
      if (request.url?.endsWith('.part')) return response.end('evil')
      // This file ends after the other one.
      const isSaved = () => fs.readdirSync(path.join(directory, names()[0] ?? '', 'content')).length === 1
      await vi.waitUntil(isSaved, 10_000)
      return whole(response, request)
    },
  ]
  const name = await downloadVolume()
  expect(name && saved('run').toString()).toBe('')
  expect([names(), reports]).toEqual([[], [expect.stringContaining('temporary file')]])
})

it('a directory download stops before long names fill the memory', async () => {
  const link = entry('top/link', { type: 'symlink', target: 'x'.repeat(12_000) })
  let pages = 0
  responders = [
    (response) => listingOf(response, Array<object>(1000).fill(link), ++pages < 10 ? 'next' : null),
  ]
  await downloadVolume()
  expect([pages < 10, reports]).toEqual([true, [expect.stringContaining('too long')]])
})
