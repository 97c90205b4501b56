import { expect, test } from 'vitest'
import { render } from '../../contract/messages/hosts.ts'
import type { Probe, CheckOptions } from './check.ts'
import { gpu, toolkit } from './containers.ts'
import { docker } from './docker.ts'
import { architecture, clock, disk, memory, system } from './machine.ts'
import { port } from './network.ts'
import { agent } from './presence.ts'

const gib = 1024 ** 3
const evaluate = ({ evaluate }: Probe, output: string, wanted: CheckOptions = {}) => {
  const { what, why, ...rest } = evaluate(output, wanted, { asked: 1_000_000, answered: 1_000_200 })
  return { ...rest, what: render(what), ...(why ? { why: render(why) } : {}) }
}

test('the host check fails when glibc is missing or too old', () => {
  const output = (libc: string) => `name=Some Linux\nkernel=Linux 6.1\nlibc=${libc}\ncpp=yes`
  expect(evaluate(system, output('glibc 2.28')).state).toBe('ok')
  expect(evaluate(system, output('glibc 2.27'))).toMatchObject({
    state: 'failed',
    what: expect.stringContaining('2.27'),
  })
  expect(evaluate(system, output(''))).toMatchObject({
    state: 'failed',
    what: expect.stringContaining('glibc not found'),
  })
  const bare = 'name=Debian\nkernel=Linux 6.1\nlibc=glibc 2.36\nmanager=apt'
  expect(evaluate(system, bare)).toMatchObject({
    fixable: true,
    command: expect.stringMatching(/install .* libstdc\+\+6$/),
  })
  expect(evaluate(system, `${output('glibc 2.34')}\nmanager=dnf\nmissing=tar`).command).toBe(
    'dnf install -y --refresh tar',
  )
})

test('the host check accepts only CPU architectures that have an agent build', () => {
  expect(evaluate(architecture, 'aarch64\n').state).toBe('ok')
  expect(evaluate(architecture, 'aarch64\n', { platforms: ['linux-x64'] }).why).toContain('linux-arm64')
  expect(evaluate(architecture, 'riscv64\n').state).toBe('failed')
})

test('the host check reports insufficient memory or disk space, and names the full disk', () => {
  const output = (data: number, temporary: number) =>
    `/var/lib=${data * gib} /srv\n/usr/lib=${9 * gib} /\n/var/tmp=${temporary * gib} /tmp`
  expect(evaluate(disk, output(100, 1))).toEqual({ state: 'ok', what: '100 GiB free in /var/lib' })
  expect(evaluate(disk, output(10, 1)).state).toBe('warn')
  expect(evaluate(disk, output(1, 1))).toMatchObject({
    state: 'failed',
    command: expect.stringContaining("'/srv'"),
  })
  expect(evaluate(disk, output(100, 0.1))).toMatchObject({
    state: 'failed',
    what: '102 MiB free in /var/tmp',
  })
  expect([0.2, 2, 8].map((size) => evaluate(memory, `total=${size * gib}`).state)).toEqual([
    'failed',
    'warn',
    'ok',
  ])
})

test('the host check allows for network delay when it measures clock skew', () => {
  const off = (ms: number) => evaluate(clock, `now=${(1_000_100 + ms) / 1000}\nntp=yes`)
  expect(off(0)).toEqual({ state: 'ok', what: 'in sync with this computer' })
  expect(off(60_000)).toMatchObject({ state: 'warn', what: '59.9 s ahead of this computer', fixable: true })
  expect(off(-7_200_000)).toMatchObject({ state: 'failed', what: '120 min behind this computer' })
})

test('the host check reports a port that another process uses', () => {
  expect(evaluate(port, '')).toEqual({ state: 'ok', what: 'available' })
  expect(evaluate(port, 'holder=812 nginx: master')).toMatchObject({
    state: 'failed',
    command: 'kill 812',
    what: 'in use by nginx: master (PID 812)',
  })
  const ours =
    'holder=7 /usr/lib/submarine/bin/node /usr/lib/submarine/lib/submarine.js agent start --data /var/lib/submarine'
  expect(evaluate(port, ours).state).toBe('ok')
  const portHolder =
    'holder=1057 sh -c read -r _; exec "$@" submarine-port-holder node /lib/port-holder.js hold'
  expect(evaluate(port, portHolder).state).toBe('ok')
})

test('the host check reports whether Docker is missing, stopped or running', () => {
  expect(evaluate(docker, 'installed=yes\nsocket=yes\nversion=27.3.1')).toEqual({
    state: 'ok',
    what: 'Docker 27.3.1',
  })
  expect(evaluate(docker, 'systemd=yes')).toMatchObject({ what: 'not installed' })
  const stopped = 'installed=yes\nsocket=yes\nerror=Cannot connect to the Docker daemon\nsystemd=yes'
  expect(evaluate(docker, stopped)).toMatchObject({
    state: 'failed',
    command: 'systemctl enable --now docker',
    fixable: true,
  })
})

const systems = {
  'Debian 12': 'distribution=debian\nrelease=12\nmanager=apt',
  'Debian 13': 'distribution=debian\nrelease=13\nmanager=apt',
  'Ubuntu 24.04': 'distribution=ubuntu debian\nrelease=24.04\nmanager=apt',
  'Rocky 9': 'distribution=rocky rhel centos fedora\nrelease=9.4\nmanager=dnf',
  Fedora: 'distribution=fedora\nrelease=42\nmanager=dnf',
}

test.each([
  ['Debian 12', '', 'apt-get update; apt-get install -y --no-remove docker.io apparmor'],
  ['Debian 13', '', 'apt-get update; apt-get install -y --no-remove docker.io docker-cli apparmor'],
  ['Ubuntu 24.04', '', 'apt-get update; apt-get install -y --no-remove docker.io apparmor'],
  ['Ubuntu 24.04', 'upstream=yes', 'apt-get update; apt-get install -y --no-remove docker-ce'],
  ['Rocky 9', 'upstream=yes', 'dnf install -y --refresh docker-ce'],
  ['Fedora', '', 'dnf install -y --refresh moby-engine'],
] as const)('the host check names the Docker packages of %s %s', (name, more, install) => {
  expect(evaluate(docker, `${systems[name]}\nsystemd=yes\n${more}`)).toMatchObject({
    fixable: true,
    command: `${install} && systemctl enable --now docker`,
  })
})

test('the host check links to the instructions instead of naming a package that the host cannot get', () => {
  for (const [probe, output, link] of [
    [docker, systems['Rocky 9'], 'docs.docker.com/engine/install/rhel/'],
    [gpu, `${systems['Rocky 9']}\nnvidia=1`, 'driver-installation-guide'],
    [gpu, `${systems['Debian 13']}\nnvidia=1`, 'driver-installation-guide'],
    [toolkit, `${systems['Debian 13']}\nnvidia=yes`, 'container-toolkit'],
  ] as const) {
    const { state, why, command } = evaluate(probe, output)
    expect([state, why, command ?? null]).toEqual(['failed', expect.stringContaining(link), null])
  }
})

test('host setup installs the NVIDIA Container Toolkit, but leaves the driver to the admin', () => {
  expect(evaluate(toolkit, `${systems['Rocky 9']}\nnvidia=yes\noffered=yes`).fixable).toBe(true)
  const driver = evaluate(gpu, `${systems['Ubuntu 24.04']}\nnvidia=1\nnonfree=yes`)
  expect([driver.command, driver.fixable]).toEqual([
    expect.stringMatching(/ubuntu-drivers install$/),
    undefined,
  ])
  expect(evaluate(gpu, `${systems['Debian 12']}\nnvidia=1\nnonfree=yes`).command).toContain(
    'nvidia-driver nvidia-smi',
  )
})

test.each(['snap=yes', 'podman=yes', 'installed=yes\nlabels=yes'])(
  'the host check refuses an engine that answers, but cannot run tasks (%j)',
  (facts) => {
    const { state, fixable } = evaluate(docker, `${facts}\nsocket=yes\nversion=27.3.1`)
    expect([state, fixable]).toEqual(['failed', undefined])
  },
)

test('the host check lists GPU models and reports a missing or mismatched driver', () => {
  expect(evaluate(gpu, 'nvidia=3\nsmi=GPU 0: NVIDIA L4\nsmi=GPU 1: NVIDIA L4\nsmi=GPU 2: NVIDIA A2')).toEqual(
    {
      state: 'ok',
      what: '2 × NVIDIA L4, NVIDIA A2',
    },
  )
  expect(evaluate(gpu, 'nvidia=2\namd=').what).toBe('2 NVIDIA GPUs, but no driver')
  expect(evaluate(gpu, 'nvidia=2\nsmi=GPU 0: NVIDIA L4').state).toBe('warn')
  const mismatch = 'nvidia=1\nsmi=Failed to initialize NVML: Driver/library version mismatch'
  expect(evaluate(gpu, mismatch)).toMatchObject({ state: 'failed', command: 'reboot' })
  expect(evaluate(gpu, 'nvidia=\namd=')).toEqual({ state: 'ok', what: 'no GPU detected' })
})

test('host setup offers to configure the NVIDIA Container Toolkit only in a way that stops no container', () => {
  const output = 'nvidia=yes\ntoolkit=yes\nsystemd=yes\n'
  expect(evaluate(toolkit, `${output}running=0`)).toMatchObject({ state: 'failed', fixable: true })
  expect(evaluate(toolkit, `${output}running=2`)).toMatchObject({
    fixable: false,
    why: expect.stringContaining('stops 2 running containers'),
  })
  expect(evaluate(toolkit, `${output}running=2\ncdi_enabled=yes`)).toMatchObject({
    fixable: true,
    command: expect.stringContaining('cdi generate'),
  })
})

test.each([
  ['hook=yes', 'ok'],
  ['cdi=yes\ncdi_enabled=yes', 'ok'],
  ['cdi=yes', 'failed'],
])('the host check accepts any way to attach GPUs that Docker supports (%j)', (facts, state) => {
  expect(evaluate(toolkit, `nvidia=yes\ntoolkit=yes\n${facts}`).state).toBe(state)
})

test('the host check accepts an installed agent only if it is still a member of this cluster', () => {
  const output = 'cluster=c1\ncluster_name=lab\nnode=node-2\nname=gpu-2\n'
  expect(evaluate(agent, '')).toEqual({ state: 'ok', what: 'not installed' })
  expect(evaluate(agent, output, { cluster: 'c1' }).state).toBe('ok')
  expect(evaluate(agent, output, { cluster: 'c2' })).toMatchObject({
    state: 'failed',
    command: "submarine node remove 'gpu-2'",
  })
  // An unfinished cluster may have no logged-in admin who could remove the node.
  const halfMade = evaluate(agent, `${output}\nunfinished=yes`, { cluster: 'c2' })
  expect(halfMade).toMatchObject({
    state: 'failed',
    why: expect.stringContaining('submarine cluster host clean') as string,
  })
  expect(halfMade.command).toBeUndefined()
  expect(evaluate(agent, output).state).toBe('failed')
  expect(evaluate(agent, `${output}unfinished=yes`).state).toBe('ok')
  expect(evaluate(agent, `${output}removed=yes`, { cluster: 'c1' })).toMatchObject({
    state: 'failed',
    fixable: true,
  })
})

test('renders a host check result in Chinese, including nested messages', () => {
  const { what } = gpu.evaluate('nvidia=2', {}, { asked: 0, answered: 0 })
  expect(render(what, 'zh')).toBe('2 个 NVIDIA GPU，但没有驱动')
})
