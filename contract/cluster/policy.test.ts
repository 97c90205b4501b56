import { describe, expect, it } from 'vitest'
import { ContainerPolicy, type ContainerAsks, defaultContainerPolicy, policyFaults } from './policy.ts'
import { parseSpec } from '../workload/spec.ts'

const errorPointers = (spec: Record<string, unknown>) => {
  const parsed = parseSpec({ name: 'x', command: 'true', ...spec })
  return 'errors' in parsed ? parsed.errors.map(({ pointer }) => pointer) : []
}
const read = (spec: Record<string, unknown>) => {
  const parsed = parseSpec({ name: 'x', command: 'true', ...spec })
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  return parsed.spec
}

describe('host access in a spec', () => {
  it('parses mounts in both string and object form', () => {
    const mounts = ['/data', '/a:/b', '/a/c:/d:rw', { path: '/e', target: '/f', read_only: false }]
    expect(read({ mounts, capabilities: ['cap_sys_ptrace'], user: 'root' })).toMatchObject({
      mounts: [
        { path: '/data', target: '/data', read_only: true },
        { path: '/a', target: '/b', read_only: true },
        { path: '/a/c', target: '/d', read_only: false },
        { path: '/e', target: '/f', read_only: false },
      ],
      capabilities: ['SYS_PTRACE'],
      user: 'root',
    })
    expect(read({ mounts: [] })).not.toHaveProperty('mounts')
    // The normalized form is valid input too.
    const whole = read({ mounts, network: 'host' })
    expect(read({ mounts: whole.mounts, network: whole.network }).mounts).toEqual(whole.mounts)
  })

  it.each([
    ['/data/wiki/:data/', '/data/wiki', '/code/data'],
    ['/data/wiki:./data/raw', '/data/wiki', '/code/data/raw'],
    ['/data/wiki/', '/data/wiki', '/data/wiki'],
  ])('normalizes the mount %s', (text, path, target) => {
    expect(read({ mounts: [text] }).mounts).toEqual([{ path, target, read_only: true }])
  })

  it.each<[string, Record<string, unknown>, string]>([
    ['a privileged container', { privileged: true }, '/privileged'],
    ["the host's PID namespace", { pid: 'host' }, '/pid'],
    ["the host's IPC namespace", { ipc: 'host' }, '/ipc'],
    ['seccomp disabled', { security_opt: ['seccomp=unconfined'] }, '/security_opt'],
    ['".." in a host path', { mounts: ['/data/../etc'] }, '/mounts/0'],
    ['a relative host path', { mounts: ['data'] }, '/mounts/0'],
    ['an extra mount option', { mounts: ['/data:/x:rw:z'] }, '/mounts/0'],
    ['a reserved mount target', { mounts: ['/data:/code'] }, '/mounts/0'],
    [
      'a mount target that selects GPUs',
      { mounts: ['/data:/var/run/nvidia-container-devices/all'] },
      '/mounts/0',
    ],
    ['a target that leaves /code', { mounts: ['/data:../etc'] }, '/mounts/0'],
    ['a mount over the working directory', { mounts: ['/data:.'] }, '/mounts/0'],
    ['a mode in place of the target', { mounts: ['/data:rw'] }, '/mounts/0'],
    ['a target inside another mount', { mounts: ['/a:/x', '/b:/x/y'] }, '/mounts/1'],
    ['a mount over /etc/passwd', { mounts: ['/data:/etc/passwd'] }, '/mounts/0'],
    ['the SYS_ADMIN capability', { capabilities: ['SYS_ADMIN'] }, '/capabilities/0'],
    ['all capabilities', { capabilities: ['ALL'] }, '/capabilities/0'],
    ['the network of another container', { network: 'container:abc' }, '/network'],
    ['a numeric user ID', { user: '0:0' }, '/user'],
  ])('rejects a spec with %s', (_what, spec, pointer) => {
    expect(errorPointers(spec)).toEqual([pointer])
  })
})

describe('the container policy', () => {
  it.each([
    '/',
    '/var',
    '/var/run',
    '/var/run/docker.sock',
    '/run',
    '/etc',
    '/etc/ssl',
    '/proc',
    '/sys/fs',
    '/dev/shm',
    '/root',
    '/usr',
    '/var/lib/docker/volumes',
    '/data/engine.sock',
    '/data/../etc',
    'data',
    '/data/',
  ])('rejects a security policy that allows mounting %s', (path) => {
    expect(ContainerPolicy.safeParse({ mounts: [{ path, for: ['*'] }] }).success).toBe(false)
  })
  it.each([
    '/dev/nvidia0',
    '/dev/dri/card0',
    '/dev/kfd',
    '/dev/mem',
    '/dev/sda',
    '/dev/nvme0n1',
    '/dev/dm-0',
    '/etc/x',
  ])('rejects a security policy that allows the device %s', (path) => {
    expect(ContainerPolicy.safeParse({ devices: [{ path, for: ['*'] }] }).success).toBe(false)
  })
  it('rejects a security policy in which one allowed host path contains another', () => {
    const mounts = ['/data', '/data/ml'].map((path) => ({ path, for: ['*'] }))
    expect(ContainerPolicy.safeParse({ mounts }).success).toBe(false)
    expect(ContainerPolicy.safeParse({ mounts: [{ path: '/data-2', for: [] }, mounts[0]] }).success).toBe(
      true,
    )
  })

  const policy = ContainerPolicy.parse({
    mounts: [
      { path: '/data', for: ['team:ml'] },
      { path: '/scratch', read_only: false, for: ['user:ana'] },
    ],
    devices: [{ path: '/dev/infiniband/uverbs0', for: ['*'] }],
    capabilities: [{ name: 'SYS_PTRACE', for: ['user:ana'] }],
    host_network: ['team:ml'],
    root: ['user:ana'],
  })
  const ana = { name: 'ana', teams: ['ml'] }
  const mount = (path: string, read_only = true) => ({ path, target: '/mnt/x', read_only })
  const whole: ContainerAsks = {
    mounts: [mount('/data'), mount('/scratch', false)],
    devices: ['/dev/infiniband/uverbs0'],
    capabilities: ['SYS_PTRACE'],
    network: 'host',
    user: 'root',
  }

  it('the security policy grants host access to listed users and tells others which rule they need', () => {
    expect(policyFaults(whole, policy, ana)).toEqual([])
    const others = policyFaults(whole, policy, { name: 'ben', teams: [] })
    expect(others.map(({ pointer }) => pointer)).toEqual([
      '/mounts/0',
      '/mounts/1',
      '/capabilities/0',
      '/network',
      '/user',
    ])
    expect(others[0]?.message).toBe(
      'the container policy does not allow ben to mount the host path /data; ask an admin to add it to "mounts" (submarine admin policy set)',
    )
  })
  it('the default security policy gives jobs no access to the host', () => {
    expect(policyFaults(whole, defaultContainerPolicy, ana)).toHaveLength(6)
    expect(policyFaults({}, defaultContainerPolicy, ana)).toEqual([])
  })
  it('allowing a host path for mounts also allows its subdirectories, read-only by default', () => {
    const of = (request: ContainerAsks) => policyFaults(request, policy, ana).length
    expect(of({ mounts: [mount('/data/inner')] })).toBe(0)
    expect(of({ mounts: [mount('/data/inner', false)] })).toBe(1)
    expect(of({ mounts: [mount('/data-2')] })).toBe(1)
    expect(of({ mounts: [mount('/data', false)] })).toBe(1)
    expect(of({ mounts: [mount('/scratch')] })).toBe(0)
  })
  it('a job must set "user: root" to request Linux capabilities', () => {
    expect(policyFaults({ capabilities: ['SYS_PTRACE'] }, policy, ana)).toEqual([
      { pointer: '/capabilities/0', message: 'requires "user: root"' },
    ])
  })
})
