import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import { newSigningKey } from '../../../contract/kinds/notification.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { World } from '../../api/testing/world.ts'
import { idle } from '../../state/tasks/idle.ts'
import { notificationsOf, statusOf } from '../../state/settings/notify.ts'
import { workloadEvent } from '../../state/workloads/status.ts'
import { Transaction } from '../../state/core/transaction.ts'
import { NotificationService } from './service.ts'
import { notificationController } from './controller.ts'
import { checkHost, explainUntrusted, sendEmail } from './send.ts'
import { createServer as createTlsServer, getCACertificates, setDefaultCACertificates } from 'node:tls'
import { makeAuthority } from '../../../cli/testing/certificates.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const admin = { kind: 'user', name: 'admin', role: 'admin' } as const
let world: World
let service: NotificationService
beforeEach(async () => {
  world = await World.create(1)
  world.addUser('ana')
  service = new NotificationService(world.deps())
})
afterEach(() => world.close())

it('allows webhooks only to listed hosts and ports', () => {
  const check = (url: string) => () =>
    checkHost({ webhook_hosts: ['a.org', '*.b.org', 'c:80'], smtp: null }, url)
  for (const url of ['https://A.org/x', 'https://x.b.org', 'http://c']) expect(check(url)).not.toThrow()
  for (const url of [
    'http://a.org',
    'https://a.org:22',
    'https://xb.org',
    'https://a.org@d',
    'https://a.org.d',
  ])
    expect(check(url)).toThrow('not allowed')
})

it("hides a webhook's secret URL, and tries delivery five times without following redirects", async () => {
  const paths: unknown[] = []
  const server = createServer(({ url }, response) => {
    paths.push(url)
    response.writeHead(307, { location: '/other' }).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const body = {
    type: 'webhook' as const,
    events: ['end' as const],
    url: `http://${host}/hidden-path`,
    signing_key: newSigningKey(),
  }
  await expect(service.put(ana, 'x', body)).rejects.toThrow('not allowed')
  await service.setSettings(admin, { webhook_hosts: [host], smtp: null })
  await service.put(ana, 'x', body)
  await service.put(ana, 'x', { type: 'webhook', events: ['end', 'idle'] })
  await expect(service.put(admin, 'ana/x', body)).rejects.toThrow('Only the owner')
  expect(JSON.stringify(world.cluster.state())).not.toMatch(/hidden-path|whsec_/)
  world.submit('e', { owner: 'ana' })
  world.run('e')
  world.finish('e-worker-0')
  for (let at = 0; at < 7; at++)
    await notificationController(service).reconcile(world.cluster.state(), 'ana/x', Infinity).effect?.()
  expect(paths).toEqual(Array(5).fill('/hidden-path'))
  expect(await service.get(ana, 'x', { consistency: 'strong' })).toMatchObject({ pending: 0, dropped: 1 })
  await service.setSettings(admin, { webhook_hosts: [], smtp: null })
  expect((await service.test(ana, 'x')).error).toContain('not allowed')
})

it('names the remedy for a mail server with a private CA, and connects once the CA is trusted', async () => {
  const authority = await makeAuthority()
  const server = createTlsServer(await authority.issue('localhost'), (socket) => socket.end('554 closed\r\n'))
  await once(server.listen(0, 'localhost'), 'listening')
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo
  const smtp = { host: 'localhost', port, security: 'tls', from: 'a@lab.example' } as const
  const notice = { id: 'n', event: 'test', at: '', text: message('end.evicted') } as const
  const send = () =>
    sendEmail({ webhook_hosts: [], smtp }, '', 'b@lab.example', notice).catch(explainUntrusted)
  await expect(send()).rejects.toThrow("every node's trust store")
  const before = getCACertificates('default')
  onTestFinished(() => setDefaultCACertificates(before))
  setDefaultCACertificates([authority.ca])
  await expect(send()).rejects.toThrow('554 closed')
})

it('names the kind and the subject of open and new warnings in a webhook', async () => {
  const bodies: unknown[] = []
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      bodies.push(body)
      response.end()
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const subjects = [
    { kind: 'disk_filling', id: 'node-1', path: '/data' },
    { kind: 'backup', id: 'backup-1' },
  ] as const
  const warnings = subjects.map((one) => ({ ...one, text: message('end.evicted') }))
  world.log.propose({ type: 'cluster.warnings', warnings: warnings.slice(0, 1) }, { kind: 'system' })
  await service.setSettings(admin, { webhook_hosts: [host], smtp: null })
  await service.put(admin, 'x', {
    type: 'webhook',
    events: ['cluster'],
    url: `http://${host}`,
    signing_key: newSigningKey(),
  })
  world.log.propose({ type: 'cluster.warnings', warnings }, { kind: 'system' })
  for (const _ of warnings)
    await notificationController(service).reconcile(world.cluster.state(), 'admin/x', Infinity).effect?.()
  expect(bodies).toMatchObject(subjects.map((data) => ({ type: 'cluster', data })))
})

it('queues at most 100 notifications, and sends none for jobs nested in another job', async () => {
  await service.put(ana, 'x', { type: 'email', events: ['end', 'failure', 'preemption', 'idle'] })
  world.submit('top', { owner: 'ana' })
  world.submit('other')
  const tasks = world.submit('child', { owner: 'ana', replicas: 2 })
  const tx = new Transaction(world.cluster.state(), 1000, '2026-03-01T00:00:00Z', 'system')
  tx.put('workloads', 'child', { ...tx.getOrThrow('workloads', 'child', 'workload'), parent: 'top' })
  const report = (id: string, outcome: 'failed' | 'preempted') =>
    workloadEvent(tx, { kind: 'experiment', id }, outcome, message('end.evicted'))
  const status = () => notificationsOf(tx.state, 'ana').map(statusOf)[0]
  for (const task of tasks) {
    tx.put('tasks', task, {
      ...tx.getOrThrow('tasks', task, 'task'),
      state: 'Running',
      attempt: 1,
      gpus: [task],
    })
    idle(tx, { type: 'task.idle', task, attempt: 1, idle_seconds: 600 })
  }
  report('child', 'preempted')
  for (const id of ['other', 'child', 'top']) report(id, 'failed')
  expect(status()?.queue.map(({ id }) => id)).toEqual([
    'child-idle-1000',
    'child-preemption-1000',
    'top-failure-1000',
  ])
  for (let at = 0; at < 100; at++) report('top', 'preempted')
  expect(status()).toMatchObject({ queue: { length: 100 }, dropped: 3 })
})
