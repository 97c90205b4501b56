import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { type Host, startLan } from '../docker/lan.ts'
import { needs } from '../setup/needs.ts'
import { startHost } from './host.ts'

test(
  '--fix starts Docker without cutting off an admin at 172.17.5.5, and `host clean` reverts its live-restore',
  { ...needs.bareHosts, timeout: 600_000 },
  async () => {
    const directory = await mkdtemp(path.join(tmpdir(), 'submarine-fixes-'))
    onTestFinished(() => rm(directory, { recursive: true }))
    const lan = await startLan(2)
    onTestFinished(() => lan.stop())
    const [on, router] = lan.hosts as [Host, Host]
    const host = await startHost({ on, name: 'gpu-1', docker: 'installed' })
    onTestFinished(() => host.close())
    await host.run(`ip route replace default via ${router.address}`)
    const options = `-F /dev/null -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -i ${host.identity}`
    const login = `ip address add 172.17.5.5/32 dev lo && exec ssh ${options} -b 172.17.5.5 ${host.target} cat`
    const [program = '', ...args] = router.command(['sh', '-c', login])
    const admin = spawn(program, args)
    onTestFinished(() => void admin.kill())
    const echo = async (text: string) => {
      admin.stdin.write(text)
      return String(await once(admin.stdout, 'data', { signal: AbortSignal.timeout(20_000) }))
    }
    await echo('before')
    const submarine = (verb: string, flag: string) =>
      runCli(
        [
          'cluster',
          'host',
          verb,
          `ops@${host.address}`,
          '-i',
          host.identity,
          '--host-key',
          host.hostKey,
          flag,
        ],
        {
          env: { SUBMARINE_CONFIG: path.join(directory, 'config.json') },
        },
      )
    const isRestoring = () => host.run("docker info --format '{{.LiveRestoreEnabled}}'")

    const { stderr } = await submarine('check', '--fix')
    expect(stderr).toMatch(/ok +Docker live restore +enabled/)
    expect(stderr).toMatch(/ Image disk +.* free in \/var\/lib\/docker/)
    expect([await echo('after'), await isRestoring()]).toEqual(['after', 'true\n'])

    const pid = await host.run('cat /var/run/docker.pid')
    expect(await submarine('clean', '--yes')).toMatchObject({ code: 0 })
    expect(JSON.parse(await host.run('cat /etc/docker/daemon.json'))).toEqual({ bip: '172.27.128.1/22' })
    expect([await isRestoring(), await host.run('cat /var/run/docker.pid')]).toEqual(['false\n', pid])
  },
)
