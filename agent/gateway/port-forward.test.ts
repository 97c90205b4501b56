import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, expect, test, vi } from 'vitest'
import { portForwardProtocol } from '../../contract/api/port-forward.ts'
import { limits } from '../../contract/index.ts'
import { TokenReader } from '../api/access/actors.ts'
import { admin, World } from '../api/testing/world.ts'
import { dialTcp } from '../node/host/sockets.ts'
import { cleanUp, closed, later } from '../peers/testing/agent.ts'
import { sha256Of } from '../pki/crypto/seal.ts'
import { GatewayListener } from './listener.ts'
import { PortForwards } from './port-forward.ts'
import { noReplicas, noSessions } from './testing/closed.ts'

afterEach(cleanUp)

/** Starts a gateway, and an echo server as a task of `ana`. */
async function setUp(serve = (socket: Socket): unknown => socket.pipe(socket)) {
  const world = await World.create(1)
  later(() => world.close())
  world.report('node-1')
  for (const user of ['ana', 'ben']) world.addUser(user)
  world.submit('train', { owner: 'ana' })
  world.run('train')
  const echo = createServer({ allowHalfOpen: true }, (socket) => serve(socket.on('error', () => undefined)))
  await once(echo.listen(0, '127.0.0.1'), 'listening')
  later(() => void echo.close())
  const tokens = new TokenReader(
    () => world.now,
    () => undefined,
  )
  const audit = { note: vi.fn(async () => undefined), refused: vi.fn() }
  const forwards = new PortForwards({
    cluster: world.cluster,
    identify: (token) => tokens.read(world.log.state, token),
    connect: () => dialTcp('127.0.0.1', (echo.address() as AddressInfo).port),
    audit,
  })
  const listener = new GatewayListener(noReplicas(world.cluster), noSessions(world.cluster), forwards)
  await listener.listenLoopback(0)
  later(() => listener.close(0))
  const open = (token: string, path = '/tasks/train-worker-0/ports/6006') =>
    new Promise<{ status: number | undefined; socket: Socket }>((resolve) => {
      const headers = {
        authorization: `Bearer ${token}`,
        connection: 'upgrade',
        upgrade: portForwardProtocol,
      }
      const createConnection = () =>
        connect({ host: '127.0.0.1', port: listener.ports.loopback, allowHalfOpen: true })
      const answered = ({ statusCode: status, socket }: IncomingMessage) => resolve({ status, socket })
      get({ path, headers, createConnection }, answered)
        .on('upgrade', answered)
        .on('error', () => undefined)
    })
  const share = (grant: 'read' | 'write' | null) => {
    const shares = grant ? [{ with: 'user:ben', level: grant }] : []
    world.log.propose(
      { type: 'workload.share', id: 'train', sharing: { visibility: 'private', shares } },
      admin,
    )
  }
  share(null)
  return { world, audit, open, share, ana: world.logIn('ana'), ben: world.logIn('ben') }
}

test("forwards a port for the task's owner, and audits repeated connections once", async () => {
  const { open, audit, ana } = await setUp()
  for (const word of ['one', 'two']) expect(await text((await open(ana)).socket.end(word))).toBe(word)
  expect(audit.note.mock.calls).toMatchObject([
    [{ name: 'ana' }, { action: 'experiment.port_forward', object: { id: 'train' } }],
  ])
})

test('closes the connection to a task that goes on sending after its client has left', async () => {
  const accepted = Promise.withResolvers<Socket>()
  const { open, ana } = await setUp(accepted.resolve)
  const [{ socket }, task] = await Promise.all([open(ana), accepted.promise])
  socket.destroy()
  await once(task.resume(), 'end')
  using _ = setInterval(() => task.write('more'), 5)
  await closed(task)
})

test('refuses to forward a port if the audit record cannot be written', async () => {
  const { open, audit, ana } = await setUp()
  audit.note.mockRejectedValueOnce(new Error('no leader'))
  expect([(await open(ana)).status, (await open(ana)).status]).toEqual([500, 101])
})

test('audits a denied port forward, and returns 404 for a bad port or a finished task', async () => {
  const { world, open, share, audit, ana, ben } = await setUp()
  const status = async (token: string, path?: string) => (await open(token, path)).status
  expect(await status(ana, '/tasks/train-worker-0/ports/65536')).toBe(404)
  share('read')
  expect(await status(ben)).toBe(403)
  expect(audit.refused.mock.lastCall).toMatchObject([
    { actor: { name: 'ben' }, access: 'experiment:exec', address: '127.0.0.1' },
  ])
  world.finish('train-worker-0')
  expect(await status(ana)).toBe(404)
})

test("closes a port-forward connection when the user's token or access is revoked", async () => {
  const { world, open, share, ana, ben } = await setUp()
  share('write')
  const own = await open(ana)
  const shared = await open(ben)
  expect([own.status, shared.status]).toEqual([101, 101])
  share('read')
  world.log.propose({ type: 'token.delete', sha256: sha256Of(ana) }, admin)
  await Promise.all([own, shared].map(({ socket }) => once(socket.resume(), 'end')))
})

test('limits the number of port-forward connections per user', async () => {
  const { open, ana } = await setUp()
  const [first] = await Promise.all(Array.from({ length: limits.forwardsPerUser }, () => open(ana)))
  expect((await open(ana)).status).toBe(429)
  if (first) await closed(first.socket.end())
  await expect.poll(async () => (await open(ana)).status).toBe(101)
})
