// Ordinary events on a server with systemd and cgroup v2: OOM kills, restarts, reboots, power cuts and new addresses.
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { connect } from 'node:tls'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Experiment, isFinal, type Node } from '../../../contract/index.ts'
import { image, type Site, startCluster } from './site.ts'
import { needsVm } from './vm.ts'

let site: Site
const patiently = { timeout: 800_000, interval: 2000 }

async function submit(script: string, ...options: string[]): Promise<string> {
  const small = ['--image', image, '--no-upload', '--cpu', '0.3', '--memory', '32Mi']
  return (await site.succeed('run', '--detach', ...small, ...options, '--', 'sh', '-c', script)).trim()
}

const get = async (id: string) =>
  JSON.parse(await site.succeed('experiment', 'get', id, '-o', 'json')) as Experiment
const logOf = async (id: string, attempt: number) => {
  const { stdout, stderr } = await site.submarine('logs', id, '--attempt', String(attempt))
  return stdout + stderr
}
const untilLogged = (id: string, text: string) => expect.poll(() => logOf(id, 1), patiently).toContain(text)

async function ended(id: string): Promise<Experiment> {
  await expect
    .poll(async () => (await get(id)).tasks.every(({ state }) => isFinal(state)), patiently)
    .toBe(true)
  return get(id)
}

/** Points the CLI at the node's new address. With more nodes, it learns that from the others. */
async function followAddress(before: string): Promise<void> {
  const file = site.cli.env['SUBMARINE_CONFIG'] ?? ''
  await writeFile(file, (await readFile(file, 'utf8')).replaceAll(before, site.vm.address))
}

/** Checks the node's address in the cluster, and the certificates of the API and the gateway as a browser does. */
async function expectCertified(): Promise<void> {
  const { address: host } = site.vm
  const node = async () => JSON.parse(await site.succeed('node', 'get', 'vm', '-o', 'json')) as Node
  await expect.poll(async () => (await node()).address, patiently).toBe(`${host}:7460`)
  const ca = await site.vm.run('cat /var/lib/submarine/tls/ca.pem')
  const verify = async (port: number) => {
    const socket = connect({ host, port, ca })
    return once(socket, 'secureConnect')
      .then(() => 'valid', String)
      .finally(() => socket.destroy())
  }
  for (const port of [7460, 7461]) await expect.poll(() => verify(port), patiently).toBe('valid')
}

describe('a server', needsVm, () => {
  beforeAll(async () => void (site = await startCluster()), 900_000)
  afterAll(() => site?.stop())

  it('recognizes 20 of 20 out-of-memory kills, and takes no other SIGKILL for one', async () => {
    const hog = 'dd if=/dev/zero of=/dev/null bs=64M count=1'
    const killed = await submit(
      `[ $((SUBMARINE_ARRAY_INDEX % 4)) = 0 ] || exec ${hog}; ${hog}; exit 1`,
      '--array',
      '1-20',
    )
    const other = await submit('[ $SUBMARINE_ARRAY_INDEX = 1 ] && exit 137; kill -9 $$', '--array', '1-2')
    const reasons = async (id: string) => (await ended(id)).tasks.map(({ reason }) => reason?.code)
    expect(await reasons(killed)).toEqual(Array.from({ length: 20 }, () => 'oom_killed'))
    expect(await reasons(other)).toEqual(['exit_code', 'exit_code'])
  })

  it("gives a session's notice when one of its processes runs out of memory", async () => {
    const program = `import os, sys
sys.modules["psutil"] = os
import session
session.check_memory()
assert not any(session.notices.values())
os.system("/bin/dd if=/dev/zero of=/dev/null bs=256M count=1")
session.check_memory()
print(session.notices)`
    const output = await site.vm.run(`docker run --rm --memory 128m --memory-swap 128m --network none \
      -v /usr:/usr:ro -v /usr/lib:/lib:ro -v /usr/lib64:/lib64:ro -v /var/lib/submarine/node/tools:/tools:ro -w /tools \
      -e HOME=/tmp -e SUBMARINE_EXPERIMENT_ID=s -e SUBMARINE_TOKEN=t ${image} /usr/bin/python3 -c '${program}' localhost 8888 3600 code`)
    expect(output).toContain('the session ran out of memory (limit: 0.125 GiB)')
  })

  it('resumes from the last sync after a power cut, and reports what was lost', async () => {
    const script = `cache=$XDG_CACHE_HOME
      if [ $SUBMARINE_ATTEMPT = 2 ]; then
        find /output ~/ $cache/ -name 'ckpt-*' -o -name wheel | while read f; do echo "has $f $(wc -c <$f)"; done; exit
      fi
      echo synced | tee /output/ckpt-1 >~/ckpt-1; echo started
      until [ -e /tmp/go ]; do sleep 1; done
      for at in /output ~; do cd $at; echo newer >t; mv t ckpt-2; rm ckpt-1; done
      mkdir $cache/uv; echo code >$cache/uv/wheel; touch /tmp/done; sleep 3000`
    const id = await submit(script, '--retries', '1', '--home', '--sync-interval', '30s')
    for (const listing of [
      ['experiment', 'files', id],
      ['volume', 'files', 'home'],
    ])
      await expect.poll(async () => (await site.submarine(...listing)).stdout, patiently).toContain('ckpt-1')
    // Another program's fsync commits the new names, but not the content. The paused agent cannot sync first.
    await site.vm.run(`sync; kill -STOP $(systemctl show -P MainPID submarine)
      docker exec $(docker ps -qf label=submarine.task) sh -c 'touch /tmp/go; until [ -e /tmp/done ]; do sleep 0.2; done'
      dd if=/dev/zero of=/var/tmp/other count=1 conv=fsync`)
    await site.vm.cutPower()
    await site.vm.powerOn()
    expect(await ended(id)).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 2 }] })
    const first = await logOf(id, 1)
    const second = await logOf(id, 2)
    expect(first).toMatch(/host lost power[^]*outputs were reset to their last sync/)
    expect(second).toMatch(/volume was reset[^]*parts of your cache.*: uv\./)
    expect(second.match(/^has .*/gm)?.toSorted()).toEqual([
      expect.stringMatching(/^has \/home\/\w+\/ckpt-1 7$/),
      expect.stringMatching(/^has \/home\/\w+\/unsynced-\w+\/files\/ckpt-2 0$/),
      'has /output/.unsynced-attempt-1/files/output/ckpt-2 0',
      'has /output/ckpt-1 7',
    ])
  })

  it('leaves a task running through a restart, and resumes it from the checkpoint that it saves at a reboot', async () => {
    // This takes longer than Docker's 10 s, and than the 60 s in which the agent's own unit must stop.
    const script = `[ -e /output/saved ] && { echo resumed $(cat /output/saved ~/saved); exit; }
      trap 'echo saving; sleep 65; echo late | tee /output/saved >~/saved; exit 0' TERM
      echo started; sleep 3000 & wait`
    const id = await submit(script, '--grace', '3m', '--home', '--loss-policy', 'lease 10m')
    await untilLogged(id, 'started')
    await site.vm.run('systemctl daemon-reload; systemctl restart submarine')
    expect(await logOf(id, 1)).not.toContain('saving')
    const seconds = await site.vm.shutDown()
    expect(seconds).toBeLessThan(65 + 80)
    const before = site.vm.address
    await site.vm.changeAddress()
    await site.vm.powerOn()
    await followAddress(before)
    expect(await ended(id)).toMatchObject({
      state: 'Succeeded',
      tasks: [{ attempt: 2, past: [{ reason: { code: 'host_shutdown' } }] }],
    })
    expect(await logOf(id, 1)).toMatch(/saving/)
    expect(await logOf(id, 1)).not.toMatch(/lost power/)
    expect(await logOf(id, 2)).toContain('resumed late late')
    await expectCertified()
  })

  it('follows a new address from DHCP while it runs', async () => {
    const before = site.vm.address
    await site.vm.changeAddress()
    await followAddress(before)
    await expectCertified()
    expect(await ended(await submit('true', '--loss-policy', 'lease 10m'))).toMatchObject({
      state: 'Succeeded',
    })
  })

  it('does not delay a reboot while the helpers of an ended task are still running', async () => {
    await site.vm.run('systemctl status submarine | grep -q watchdog.js')
    // Without the agent, only their own response to SIGTERM ends them.
    await site.vm.run('systemctl stop submarine')
    const seconds = await site.vm.shutDown()
    expect(seconds).toBeLessThan(60)
  })
})
