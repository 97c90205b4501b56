import { expect, test, vi } from 'vitest'
import * as containers from '../../onboarding/checks/containers.ts'
import * as machine from '../../onboarding/checks/machine.ts'
import * as network from '../../onboarding/checks/network.ts'
import * as presence from '../../onboarding/checks/presence.ts'
import { spokenOfHost } from '../../renderer/messages/host-speech.ts'

vi.mock(import('../../renderer/messages/language.ts'), async (original) => ({
  ...(await original()),
  language: 'zh' as const,
}))

const { docker, gpu, toolkit } = containers
const { system, cpu, memory, disk, clock } = machine
const at = { asked: 0, answered: 0 }
const kernel = 'kernel=Linux 6.1\nlibc=glibc 2.36'

test.each([
  ['docker, missing', docker, 'apt=yes'],
  ['docker, stopped', docker, 'installed=yes'],
  ['a card without driver', gpu, 'nvidia=2'],
  ['no toolkit', toolkit, 'nvidia=yes'],
  ['a toolkit unknown to Docker', toolkit, 'nvidia=yes\ntoolkit=yes\nrunning=3'],
  ['no tar', system, `name=Debian\n${kernel}\ncpp=yes\nmissing=tar`],
  ['one core', cpu, 'cores=1'],
  ['little memory', memory, 'total=2000000000'],
  ['a full disk', disk, '/var/lib=1000 /\n/usr/lib=1000 /\n/var/tmp=1000 /'],
  ['a shared file system', machine.storage, 'state=1\ntasks=1\ndocker=2'],
  ['a wrong clock', clock, 'now=600'],
  ['a taken port', network.port, 'holder=12 nginx'],
  ['a firewall', network.firewall, 'kind=ufw'],
  ['no systemd', presence.service, ''],
  ['another cluster', presence.agent, 'cluster=x\ncluster_name=lab\nname=host-1\nversion=0.1.0'],
])('%s is told in Chinese, with its reason', (_, { judge }, said) => {
  const { state, what, why } = judge(said, {}, at)
  expect(state).not.toBe('ok')
  expect(spokenOfHost(what)).toMatch(/\p{Script=Han}|^[\d.]+ GiB$/u)
  expect(spokenOfHost(why ?? '')).toMatch(/\p{Script=Han}.*。$/u)
})
