import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { startCli } from '../../../cli/testing/run-cli.ts'
import { eventually, freePorts } from '../../cluster/lab.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { exec, ServingCluster } from '../serving/cluster.ts'

describe(
  'SSH to a task on another node, whose image has no sshd or rsync',
  allOf(needs.engine, commands('ssh', 'rsync')),
  () => {
    let cluster: ServingCluster
    let options: { cwd: string; env: Record<string, string> }
    let id: string
    const ssh = 'ssh -F .ssh/config'
    const sh = async (line: string) => (await exec('sh', ['-c', line], options)).stdout

    beforeAll(async () => {
      cluster = await ServingCluster.start()
      options = {
        cwd: cluster.shared,
        env: { ...cluster.hosts.env, HOME: cluster.shared, PATH: process.env['PATH'] ?? '' },
      }
      const server = 'python3 -m http.server --bind 127.0.0.1 8000'
      id = (
        await cluster.cli(
          'run',
          '-d',
          '--name',
          'Box',
          '--constraint',
          'node = gpu-3',
          '--env',
          'SEED=7',
          server,
        )
      ).trim()
      await eventually('the server listens', async () =>
        (await cluster.cli('logs', id)).includes('Serving HTTP'),
      )
      await startCli(['ssh', '--config'], options).ended
    }, 400_000)
    afterAll(() => cluster?.stop())

    it("runs SSH commands with the task's environment, with and without a terminal", async () => {
      const { ended } = startCli(['ssh', 'Box', '--', 'cat; echo $SEED >&2; exit 3'], {
        ...options,
        input: 'hello',
      })
      expect(await ended).toEqual({ code: 3, stdout: 'hello', stderr: '7\n' })
      expect(await sh(`${ssh} -tt Box.submarine 'test -t 0 && pwd'`)).toBe('/code\r\n')
    })

    it("rsync and scp can copy files over a task's SSH connection", async () => {
      const data = randomBytes(20 * 1024 ** 2)
      await writeFile(path.join(cluster.shared, 'data'), data)
      await sh(`rsync -a -e '${ssh}' data Box.submarine: && scp -F .ssh/config Box.submarine:data copy`)
      expect(data.equals(await readFile(path.join(cluster.shared, 'copy')))).toBe(true)
    })

    it("forwards a task's port with `ssh -L`", async () => {
      const [port] = await freePorts(1)
      const forward = spawn(
        'ssh',
        `-F .ssh/config -N -L ${port}:localhost:8000 Box.submarine`.split(' '),
        options,
      )
      onTestFinished(() => void forward.kill())
      await expect
        .poll(async () => (await (await fetch(`http://127.0.0.1:${port}/data`)).bytes()).length)
        .toBe(20 * 1024 ** 2)
    })

    it('keeps a background process running after SSH disconnects, as VS Code requires', async () => {
      const pid = await sh(`${ssh} Box.submarine 'sleep 600 >/dev/null 2>&1 & echo $!'`)
      await sh(`${ssh} Box.submarine kill -0 ${pid}`)
    })

    it('denies SSH to a user who can only read the experiment', async () => {
      const { env } = await cluster.addUser('eve')
      await cluster.cli('experiment', 'share', id, '--with', 'user:eve')
      expect(await startCli(['ssh', id, 'true'], { env }).ended).toMatchObject({ code: 4 })
    })
  },
)
