import { execFile } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { needs } from '../setup/needs.ts'
import { type Agent, Lab } from './lab.ts'

const exec = promisify(execFile)

test(
  'curl reaches a node by its full DNS name, its new host name and its new node name',
  needs.namespaces,
  async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'submarine-names-'))
    onTestFinished(() => rm(directory, { recursive: true }))
    const hosts = path.join(directory, 'hosts')
    const nameInHosts = (name: string) =>
      writeFile(hosts, `127.0.0.1 localhost\n127.0.1.1 ${name}.lab.example ${name}\n`)
    await nameInHosts('first')
    const enter = `hostname first && mount --bind ${hosts} /etc/hosts && exec "$@"`
    const lab = await Lab.start({
      agents: 1,
      wrap: (line) => ['unshare', '--uts', '--mount', 'sh', '-c', enter, 'sh', ...line],
    })
    onTestFinished(() => lab.stop())
    const [agent] = lab.agents as [Agent]
    const curl = (name: string) => {
      const options = ['-fsS', '--noproxy', '*', '--cacert', path.join(agent.data, 'tls/ca.pem')]
      const url = `https://${name}:${agent.tls}/api/v2/version`
      return exec('curl', [...options, '--resolve', `${name}:${agent.tls}:127.0.0.1`, url]).then(
        () => 'ok',
        String,
      )
    }
    const expectServed = (name: string) =>
      expect.poll(() => curl(name), { timeout: 90_000, interval: 500 }).toBe('ok')

    await expectServed('first.lab.example')
    expect(await curl('second')).toContain('no alternative certificate subject name')
    await nameInHosts('second')
    await exec('nsenter', ['--uts', '--target', String(agent.process?.pid), 'hostname', 'second'])
    await expectServed('second')
    await expectServed('second.lab.example')
    await lab.client(agent).call('nodes.edit', { params: { node: agent.node }, body: { name: 'third' } })
    await expectServed('third')
  },
)
