import { globSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startCli } from '../../cli/testing/run-cli.ts'
import { packageAgent } from '../../resources/agent-package/package.ts'
import { type Lan, startLan } from '../docker/lan.ts'
import { allOf, commands, needs } from '../setup/needs.ts'
import { type BareHost, startHost } from './host.ts'

describe(
  'a data disk on a systemd host',
  { ...allOf(needs.bareHosts, commands('rsync')), timeout: 600_000 },
  () => {
    let directory: string
    let lan: Lan
    let host: BareHost
    let bundle: string

    beforeAll(async () => {
      directory = await mkdtemp(path.join(tmpdir(), 'submarine-data-disk-'))
      lan = await startLan(1)
      host = await startHost({ on: lan.hosts[0]!, name: 'gpu-1', systemd: true })
      for (const file of ['/usr/bin/rsync', ...globSync('/usr/lib/*/libpopt.so.0')])
        await host.put(file, file)
      // The host's root is an overlay, but this directory is on a real file system.
      await host.run(`mkdir /raid /var/lib/containerd/raid
      echo '/var/lib/containerd/raid /raid none bind' >>/etc/fstab; mount /raid; touch /raid/thesis`)
      const { files } = await packageAgent(directory, undefined, () => undefined)
      bundle = files.find((file) => file.endsWith('.tar.gz')) ?? ''
    }, 1_500_000)
    afterAll(async () => {
      await host?.close()
      await lan?.stop()
      await rm(directory, { recursive: true, force: true })
    })

    async function submarine(...args: string[]): Promise<string> {
      const env = { SUBMARINE_CONFIG: path.join(directory, 'config.json'), SUBMARINE_PATIENCE_SECONDS: '60' }
      const { code, stdout, stderr } = await startCli(args, { env, cwd: directory }).ended
      expect(code, stderr).toBe(0)
      return stdout
    }
    const ssh = () => [`ops@${host.address}`, '--host-key', host.hostKey, '-i', host.identity]
    const run = (script: string, ...options: string[]) =>
      submarine(
        'run',
        '--image',
        'submarine-demo:node',
        '--memory',
        '512Mi',
        '--no-upload',
        ...options,
        '--',
        'node',
        '-p',
        script,
      )
    const storedModels = () =>
      host.run("find /raid /var/lib/submarine -ignore_readdir_race -size 20000000c -path '*/blobs/??/*'")

    it('stores outputs in the directory that `cluster create --store-dir` names', async () => {
      await submarine(
        'cluster',
        'create',
        ...ssh(),
        '--bundle',
        bundle,
        '--key',
        'submarine-release.pub',
        '--store-dir',
        '/raid/first',
      )
      await submarine('demo')
      await run("fs.writeFileSync('/output/model', Buffer.alloc(20e6, 7))", '--name', 'train')
      expect(await storedModels()).toMatch(/^\/raid\/first\/\S+\n$/)
    })

    it('moves the store while the service runs, and the next job reads the output', async () => {
      await expect.poll(() => host.run('ls -d /raid/first/tasks/*/[0-9]* 2>/dev/null; true')).toBe('')
      expect(await host.run('/usr/local/bin/submarine agent move-store /raid/second 2>&1')).toContain(
        'Started the agent',
      )
      expect(await storedModels()).toMatch(/^\/raid\/second\/\S+\n$/)
      const isIntact = "fs.readFileSync('/in/model').equals(Buffer.alloc(20e6, 7))"
      expect(await run(isIntact, '--input', 'train:/in')).toContain('true')
    })

    it('leaves only the other files of the disk when the agent is uninstalled', async () => {
      await submarine('cluster', 'host', 'clean', ...ssh(), '--yes')
      expect(await host.run('ls -A /raid')).toBe('thesis\n')
    })
  },
)
