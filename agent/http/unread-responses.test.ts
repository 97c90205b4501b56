import { once } from 'node:events'
import { type ClientHttp2Session, connect } from 'node:http2'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { UserSlots } from '../api/access/user-slots.ts'
import { wandbClient } from '../compat/wandb/testing/client.ts'
import { mirrorKeyOf } from '../pki/crypto/mirror-key.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
let session: ClientHttp2Session
let token: string

const post = (path: string, body: object) =>
  session
    .request({
      ':method': 'POST',
      ':path': path,
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
    })
    .end(JSON.stringify(body))

beforeAll(async () => {
  served = await serve({ nodes: 1, http: { heartbeatMs: 10 } })
  served.world.addUser('ana')
  token = served.world.logIn('ana')
  // This makes the responses larger than the client's window and buffer.
  const params = Array.from({ length: 70 }, (_, at) => `"p${at}":{"value":"${'x'.repeat(6000)}"}`)
  await wandbClient(served.origin, token).init({ config: `{${params.join()}}` })
  session = connect(served.h2, { settings: { initialWindowSize: 16_384 } })
})
afterAll(() => {
  session.destroy()
  return served.close()
})

it('starts no third wandb history for a user until one is read or given up, and lets them log', async () => {
  const ask = () =>
    post('/wandb/graphql', { query: '{ project(name: "study") { run(name: "first") { config history } } }' })
  const first = ask()
  const second = ask()
  await Promise.all([once(first, 'response'), once(second, 'response')])
  const waits = vi.spyOn(UserSlots.prototype, 'wait')
  const third = ask()
  const waiting = () => waits.mock.settledResults.filter(({ type }) => type === 'incomplete')
  await expect.poll(waiting, { timeout: 10_000 }).toHaveLength(1)
  expect((await wandbClient(served.origin, token).init()).status).toBe(200)
  expect(waiting()).toHaveLength(1)
  waits.mockRestore()
  first.destroy()
  expect(await text(third)).toContain('"history":[]')
  expect(await text(ask())).toBe(await text(second))
})

it('aborts a CSV export when its token is revoked', async () => {
  const download = post('/api/v2/run-exports', {})
  expect(await once(download, 'response')).toMatchObject({ 0: { ':status': 200 } })
  const failure = once(download, 'error')
  await served.services.account.logOut({ kind: 'user', name: 'ana', role: 'member' }, token)
  expect(await failure).toMatchObject([{ code: 'ERR_HTTP2_STREAM_ERROR' }])
})

it('aborts the download of a file when its token is revoked', async () => {
  const ana = { kind: 'user', name: 'ana', role: 'member' } as const
  const { runs, runFiles, account } = served.services
  const { id } = await runs.create(ana, {})
  await runFiles.upload(ana, id, 'weights', Readable.from([Buffer.alloc(500_000)]))
  const leaked = served.world.logIn('ana')
  const download = session.request({
    ':path': `/api/v2/runs/${id}/file?path=weights`,
    authorization: `Bearer ${leaked}`,
  })
  expect(await once(download, 'response')).toMatchObject({ 0: { ':status': 200 } })
  const failure = once(download, 'error')
  await account.logOut(ana, leaked)
  expect(await failure).toMatchObject([{ code: 'ERR_HTTP2_STREAM_ERROR' }])
})

it('aborts a download from the mirror when its token is revoked, or its task has ended', async () => {
  const ana = { kind: 'user', name: 'ana', role: 'member' } as const
  const { world, services } = served
  const wheel = 'numpy-2.3.0-py3-none-any.whl'
  const upload = world.uploadTree({ [`wheels/${wheel}`]: 'x'.repeat(500_000) }, 'user:ana')
  await services.mirror.import(ana, { upload, requested: [] })
  const download = async (secret: string) => {
    const stream = session.request({
      ':path': `/mirror/pypi/files/${wheel}`,
      authorization: `Bearer ${secret}`,
    })
    expect(await once(stream, 'response')).toMatchObject({ 0: { ':status': 200 } })
    return stream
  }
  const [task = ''] = world.submit('train', { owner: 'ana' })
  const ofTask = await download(mirrorKeyOf(world.run('train')[0] ?? ''))
  const leaked = world.logIn('ana')
  const failure = once(await download(leaked), 'error')
  await services.account.logOut(ana, leaked)
  expect(await failure).toMatchObject([{ code: 'ERR_HTTP2_STREAM_ERROR' }])
  expect(ofTask.destroyed).toBe(false)
  world.finish(task)
  expect(await once(ofTask, 'error')).toMatchObject([{ code: 'ERR_HTTP2_STREAM_ERROR' }])
})
