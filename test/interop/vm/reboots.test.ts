// Restarts, reboots and power cuts of a server with systemd.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ended, expectCertified, followAddress, logOf, patiently, submit, untilLogged } from './checks.ts'
import { type Site, startCluster } from './site.ts'
import { needsVm } from './vm.ts'

let site: Site

describe('a server', needsVm, () => {
  beforeAll(async () => void (site = await startCluster()), 900_000)
  afterAll(() => site?.stop())

  it('resumes from the last sync after a power cut, and reports what was lost', async () => {
    const script = `cache=$XDG_CACHE_HOME
      if [ $SUBMARINE_ATTEMPT = 2 ]; then
        find /output ~/ $cache/ -name 'ckpt-*' -o -name wheel | while read f; do echo "has $f $(wc -c <$f)"; done; exit
      fi
      echo synced | tee /output/ckpt-1 >~/ckpt-1; echo started
      until [ -e /tmp/go ]; do sleep 1; done
      for at in /output ~; do cd $at; echo newer >t; mv t ckpt-2; rm ckpt-1; done
      mkdir $cache/uv; echo code >$cache/uv/wheel; touch /tmp/done; sleep 3000`
    const id = await submit(site, script, '--retries', '1', '--home', '--sync-interval', '30s')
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
    expect(await ended(site, id)).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 2 }] })
    const first = await logOf(site, id, 1)
    const second = await logOf(site, id, 2)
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
    const id = await submit(site, script, '--grace', '3m', '--home', '--loss-policy', 'lease 10m')
    await untilLogged(site, id, 'started')
    await site.vm.run('systemctl daemon-reload; systemctl restart submarine')
    expect(await logOf(site, id, 1)).not.toContain('saving')
    const seconds = await site.vm.shutDown()
    expect(seconds).toBeLessThan(65 + 80)
    const before = site.vm.address
    await site.vm.changeAddress()
    await site.vm.powerOn()
    await followAddress(site, before)
    expect(await ended(site, id)).toMatchObject({
      state: 'Succeeded',
      tasks: [{ attempt: 2, past: [{ reason: { code: 'host_shutdown' } }] }],
    })
    expect(await logOf(site, id, 1)).toMatch(/saving/)
    expect(await logOf(site, id, 1)).not.toMatch(/lost power/)
    expect(await logOf(site, id, 2)).toContain('resumed late late')
    await expectCertified(site)
  })

  it('does not delay a reboot while the helpers of an ended task are still running', async () => {
    await site.vm.run('systemctl status submarine | grep -q watchdog.js')
    // Without the agent, only their own response to SIGTERM ends them.
    await site.vm.run('systemctl stop submarine')
    const seconds = await site.vm.shutDown()
    expect(seconds).toBeLessThan(60)
  })
})
