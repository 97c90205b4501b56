// Out-of-memory kills and new addresses on a server with systemd and cgroup v2.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ended, expectCertified, followAddress, submit } from './checks.ts'
import { image, type Site, startCluster } from './site.ts'
import { needsVm } from './vm.ts'

let site: Site

describe('a server', needsVm, () => {
  beforeAll(async () => void (site = await startCluster()), 900_000)
  afterAll(() => site?.stop())

  it('recognizes 20 of 20 out-of-memory kills, and takes no other SIGKILL for one', async () => {
    const hog = 'dd if=/dev/zero of=/dev/null bs=64M count=1'
    const killed = await submit(
      site,
      `[ $((SUBMARINE_ARRAY_INDEX % 4)) = 0 ] || exec ${hog}; ${hog}; exit 1`,
      '--array',
      '1-20',
    )
    const other = await submit(
      site,
      '[ $SUBMARINE_ARRAY_INDEX = 1 ] && exit 137; kill -9 $$',
      '--array',
      '1-2',
    )
    const reasons = async (id: string) => (await ended(site, id)).tasks.map(({ reason }) => reason?.code)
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

  it('follows a new address from DHCP while it runs', async () => {
    const before = site.vm.address
    await site.vm.changeAddress()
    await followAddress(site, before)
    await expectCertified(site)
    expect(await ended(site, await submit(site, 'true', '--loss-policy', 'lease 10m'))).toMatchObject({
      state: 'Succeeded',
    })
  })
})
