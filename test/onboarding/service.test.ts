// The packaged agent under real systemd, on hosts without Docker.
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Agent as Connections, request } from 'undici'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { createClient } from '../../contract/index.ts'
import { ConnectionPool } from '../../client/pool.ts'
import { packageAgent } from '../../resources/agent-package/package.ts'
import { eventually } from '../cluster/lab.ts'
import { type Lan, startLan } from '../docker/lan.ts'
import { needs } from '../setup/needs.ts'
import { type BareHost, startHost } from './host.ts'

const server = `require('http').createServer((request, response) => {
  if (request.url !== '/slow') return response.end('done')
  response.write('do')
  setTimeout(() => response.end('ne'), 3000)
}).listen(process.argv[1], process.argv[2])`

describe('the agent as a systemd service', { ...needs.bareHosts, timeout: 300_000 }, () => {
  let directory: string
  let lan: Lan
  let host: BareHost, small: BareHost
  let bundle: string
  let dispatcher: Connections
  let pool: ConnectionPool
  let token = ''
  const origin = () => `https://${host.address}:7460`
  const client = createClient((url, { method, headers, body }) =>
    pool.fetch(origin() + url, {
      method,
      body: body as string,
      headers: { ...(headers as object), authorization: `Bearer ${token}` },
    }),
  )

  /** Returns the response's body, or the error. A POST is never repeated by the client. */
  const call = (suffix = '', reset = false) =>
    request(`https://${host.address}:7461/endpoints/admin/hello${suffix}`, {
      dispatcher,
      reset,
      method: 'POST',
      headers: { 'x-api-key': token },
    })
      .then(({ body }) => body.text())
      .catch((error: NodeJS.ErrnoException) => error.code ?? String(error))

  beforeAll(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'submarine-service-'))
    lan = await startLan(2)
    const started = lan.hosts.map((on, at) =>
      startHost({ on, name: `host-${at + 1}`, docker: 'none', systemd: at === 0 }),
    )
    ;[host, small] = (await Promise.all(started)) as [BareHost, BareHost]
    const { files } = await packageAgent(directory, undefined, () => undefined)
    bundle = files.find((file) => file.endsWith('.tar.gz')) ?? ''
    await host.put(files.find((file) => file.endsWith('.deb')) ?? '', '/root/agent.deb')
    const settings = `'FIRST_START="--create"' 'ADMIN_PASSWORD="bare-metal"' 'OPTIONS="--advertise ${host.address}:7460 --no-docker --process-runtime"'`
    await host.run(
      `dpkg --install /root/agent.deb; printf 'SUBMARINE_%s\\n' ${settings} >/etc/submarine/agent.env; systemctl start submarine`,
    )
    await eventually('the CA exists', () =>
      host.run('test -s /var/lib/submarine/identity.json && echo yes; true'),
    )
    const ca = await host.run('cat /var/lib/submarine/tls/ca.pem')
    await writeFile(path.join(directory, 'ca.pem'), ca)
    dispatcher = new Connections({ connect: { ca, timeout: 60_000 } })
    pool = new ConnectionPool(() => ({ ca }))
    const logIn = () => client.call('login.create', { body: { user: 'admin', password: 'bare-metal' } })
    await eventually('logged in', async () => (token = (await logIn().catch(() => undefined))?.token ?? ''))
    await eventually(
      'the node is ready',
      async () => (await client.call('nodes.list', {})).items[0]?.inventory,
    )
    const command = ['/usr/lib/submarine/bin/node', '-e', server, '{port}', '{host}']
    await client.call('endpoints.put', {
      params: { endpoint: 'hello' },
      body: { command, min_replicas: 1, resources: { cpu: 0.5, memory: '256Mi' } },
    })
    await eventually('the endpoint answers', async () => (await call()) === 'done')
  }, 1_500_000)
  afterAll(async () => {
    pool?.close()
    await dispatcher?.destroy()
    for (const one of [host, small]) await one?.close()
    await lan?.stop()
    await rm(directory, { recursive: true, force: true })
  })

  it.each([
    'systemctl restart submarine',
    'dpkg --install /root/agent.deb',
    'systemctl kill --kill-who=main submarine',
  ])('fails no gateway request during `%s`', async (command) => {
    const pid = () => host.run('systemctl show --value --property MainPID submarine')
    const before = await pid()
    const answers: string[] = []
    const done = new AbortController()
    const repeat = async (suffix: string, reset: boolean) => {
      while (!done.signal.aborted) answers.push(await call(suffix, reset))
    }
    const clients = [repeat('', true), repeat('', false), repeat('', false), repeat('/slow', false)]
    await eventually('the clients are busy', () => answers.length > 50)
    await host.run(command)
    await eventually('another agent runs', async () => ![before, '0\n'].includes(await pid()))
    done.abort()
    await Promise.all(clients)
    expect(new Set([...answers, await call()])).toEqual(new Set(['done']))
  })

  it('lets new connections wait after a crash', async () => {
    await host.run('systemctl kill --kill-who=main --signal=KILL submarine')
    await eventually(
      'the agent is gone',
      async () => (await host.run('systemctl is-active submarine; true')) === 'activating\n',
    )
    await dispatcher.destroy()
    dispatcher = new Connections({
      connect: { ca: await host.run('cat /var/lib/submarine/tls/ca.pem'), timeout: 60_000 },
    })
    expect(new Set(await Promise.all(Array.from({ length: 20 }, () => call())))).toEqual(new Set(['done']))
  })

  it('adds a host without Docker as a tie-breaker over SSH, and checks it', async () => {
    const env = { SUBMARINE_CONFIG: path.join(directory, 'config.json') }
    const submarine = (args: string[], input = '') => runCli(args, { env, cwd: directory, input })
    await submarine(['login', origin(), '--ca', 'ca.pem', '--password-stdin'], 'bare-metal\n')
    const ssh = [`ops@${small.address}`, '--host-key', small.hostKey, '-i', small.identity]
    const joined = await submarine([
      'cluster',
      'join',
      '--tie-breaker',
      ...ssh,
      '--bundle',
      bundle,
      '--key',
      'submarine-release.pub',
    ])
    expect(joined.code, joined.stderr).toBe(0)
    expect((await submarine(['node', 'list'])).stdout).toMatch(/host-2 .* ready +learner, tie-breaker/)
    expect((await submarine(['cluster', 'host', 'check', ...ssh])).code).toBe(0)
    expect((await submarine(['doctor'])).stdout).toContain('is a tie-breaker')
  })

  it('refuses connections after `systemctl stop`, and stays stopped', async () => {
    await host.run('systemctl stop submarine')
    const stopped = performance.now()
    await eventually('connections are refused', async () => (await call()) === 'ECONNREFUSED')
    expect(performance.now() - stopped).toBeLessThan(10_000)
    expect(await host.run('systemctl is-active submarine; true')).toBe('inactive\n')
  })
})
