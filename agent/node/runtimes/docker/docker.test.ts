import { describe, expect, test } from 'vitest'
import { resources } from '../../testing/rows.ts'
import type { Launch } from '../../attempt/runtime.ts'
import { gatewayOf, negotiated } from '../../host/docker-engine.ts'
import { FrameParser, skipReceived } from './frames.ts'
import { gpuRequest } from './gpu-request.ts'
import { containerName, containerSpec, labelFilter, type Host } from './spec.ts'

test.each([
  ['1.41', '1.12', '1.41'],
  ['1.52', '1.44', '1.47'],
  ['1.99', '1.60', '1.60'],
  ['1.9', undefined, '1.9'],
])('negotiates Docker API versions (maximum %s, minimum %s) to %s', (newest, oldest, expected) => {
  expect(negotiated(newest, oldest)).toBe(expected)
})

describe('the log stream', () => {
  const frame = (stream: 1 | 2, payload: string | Buffer) => {
    const body = Buffer.from(payload)
    const header = Buffer.alloc(8)
    header[0] = stream
    header.writeUInt32BE(body.length, 4)
    return Buffer.concat([header, body])
  }
  const log = Buffer.concat([frame(1, 'one\n'), frame(2, '\n'), frame(1, 'two '), frame(1, 'words\nthree\n')])

  test('parses a Docker log stream from chunks of any size', () => {
    for (let size = 1; size < 40; size++) {
      const parser = new FrameParser()
      const frames = []
      for (let at = 0; at < log.length; at += size) frames.push(...parser.push(log.subarray(at, at + size)))
      expect(frames.map(({ stream, payload }) => `${stream}:${payload.toString()}`)).toEqual([
        'o:one\n',
        'e:\n',
        'o:two ',
        'o:words\nthree\n',
      ])
    }
  })
  test('resumes reading a Docker log after the last received byte, even in the middle of a line', () => {
    const unseen = skipReceived({ o: { lines: 1, rest: 6 }, e: { lines: 0, rest: 0 }, bytes: 10, at: 0 })
    const parts = new FrameParser().push(log).map((one) => unseen(one).toString())
    expect(parts).toEqual(['', '\n', '', 'rds\nthree\n'])
  })
  test('the Docker log parser rejects data in any other format', () => {
    expect(() => new FrameParser().push(Buffer.from('HTTP/1.1 200 OK'))).toThrow('not a log stream')
  })
})

describe('the container configuration', () => {
  const launch: Launch = {
    task: 'exp-1-worker-0',
    attempt: 2,
    workload: 'exp-1',
    image: 'python:3.12',
    command: ['python', 'train.py', '--lr=0.1'],
    env: { A: '1', PYTHONUNBUFFERED: '0', NVIDIA_VISIBLE_DEVICES: 'all', CUDA_VISIBLE_DEVICES: '0,1' },
    resources: { ...resources, cpu: 1.5, memory: 2 * 1024 ** 3 },
    gpus: [],
    person: { name: 'ana', uid: 20_007 },
    asks: {},
    codeFolder: '/data/code',
    outputFolder: '/data/output',
    ownFolder: '/data/own',
    caFile: '/data/ca.pem',
  }
  const owner = { cluster: 'c1', node: 'node-1' }
  const host = { cpus: 8, cpuQuota: true, network: 'bridge' } as const
  const spec = (change: Partial<Launch> = {}, on: Partial<Host> = {}) =>
    containerSpec({ ...launch, ...change }, 'python:3.12', owner, { ...host, ...on })

  test("configures the container's command, resource limits, labels and default mounts", () => {
    const config = spec()
    expect(config).toMatchObject({
      name: 'sdc-exp-1-worker-0-2',
      Entrypoint: ['python'],
      Cmd: ['train.py', '--lr=0.1'],
      WorkingDir: '/code',
      Labels: {
        'submarine.cluster': 'c1',
        'submarine.node': 'node-1',
        'submarine.task': 'exp-1-worker-0',
        'submarine.attempt': '2',
      },
      HostConfig: {
        Init: true,
        Memory: 2 * 1024 ** 3,
        MemorySwap: 2 * 1024 ** 3,
        ShmSize: 1024 ** 3,
        NanoCpus: 1_500_000_000,
        RestartPolicy: { Name: 'no' },
        SecurityOpt: ['no-new-privileges'],
        NetworkMode: 'bridge',
        ExtraHosts: ['host.docker.internal:host-gateway'],
      },
    })
    expect(config.HostConfig?.DeviceRequests).toBeUndefined()
    expect(config.HostConfig?.Mounts).toEqual([
      { Type: 'bind', Source: '/data/code', Target: '/code', ReadOnly: false },
      { Type: 'bind', Source: '/data/output', Target: '/output', ReadOnly: false },
      { Type: 'bind', Source: '/data/ca.pem', Target: '/run/submarine/ca.pem', ReadOnly: true },
      {
        Type: 'bind',
        Source: '/data/own/submarine-cas.pem',
        Target: '/run/submarine/submarine-cas.pem',
        ReadOnly: true,
      },
      { Type: 'bind', Source: '/data/own/home', Target: '/home/u20007', ReadOnly: false },
      { Type: 'bind', Source: '/data/own/passwd', Target: '/etc/passwd', ReadOnly: true },
      { Type: 'bind', Source: '/data/own/group', Target: '/etc/group', ReadOnly: true },
    ])
  })
  test("runs a container as the job's owner, in that user's network, without Linux capabilities", () => {
    expect(spec()).toMatchObject({ User: '20007:20007', HostConfig: { CapDrop: ['ALL'], CapAdd: [] } })
    expect(spec({}, { tenant: 'sdc-ana' }).HostConfig).toMatchObject({
      NetworkMode: 'sdc-ana',
      ExtraHosts: ['host.docker.internal:host-gateway'],
      Privileged: false,
    })
  })
  test('gives a container the requested mounts, devices, capabilities, host network and root user', () => {
    const asks = {
      mounts: [{ path: '/data', target: '/mnt/data', read_only: true }],
      devices: ['/dev/infiniband/uverbs0'],
      capabilities: ['SYS_PTRACE'],
      network: 'host' as const,
      user: 'root' as const,
    }
    const binds = [{ source: '/run/pins/0', target: '/mnt/data', readOnly: true }]
    const config = spec({ asks, binds }, { tenant: 'sdc-ana' })
    expect(config).toMatchObject({
      User: '0:0',
      HostConfig: {
        NetworkMode: 'host',
        CapDrop: ['ALL'],
        Devices: [{ PathOnHost: '/dev/infiniband/uverbs0', PathInContainer: '/dev/infiniband/uverbs0' }],
      },
    })
    expect(config.HostConfig?.CapAdd).toContain('SYS_PTRACE')
    expect(config.HostConfig?.CapAdd).not.toContain('NET_RAW')
    expect(config.HostConfig?.Mounts?.at(-1)).toEqual({
      Type: 'bind',
      Source: '/run/pins/0',
      Target: '/mnt/data',
      ReadOnly: true,
    })
    expect(config.Env).toContain('HOME=/root')
  })
  test('lets a task override default environment variables, but not GPU visibility', () => {
    expect(spec().Env?.filter((line) => !/THREADS|CPU_COUNT|GOMAXPROCS/.test(line))).toEqual([
      'PYTHONUNBUFFERED=0',
      'HOME=/home/u20007',
      'USER=ana',
      'LOGNAME=ana',
      'PATH=/home/u20007/.local/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
      'TMPDIR=/tmp',
      'XDG_CACHE_HOME=/home/u20007/.cache',
      'XDG_CONFIG_HOME=/home/u20007/.config',
      'XDG_DATA_HOME=/home/u20007/.local/share',
      'XDG_STATE_HOME=/home/u20007/.local/state',
      'A=1',
      'NVIDIA_VISIBLE_DEVICES=void',
      'CUDA_VISIBLE_DEVICES=',
      'ROCR_VISIBLE_DEVICES=',
      'HIP_VISIBLE_DEVICES=',
      'SUBMARINE_OUTPUT=/output',
      'SUBMARINE_CA=/run/submarine/ca.pem',
      'PYTHONPATH=/run/submarine/tools/python',
    ])
  })
  test("sets a task's thread count variables from its CPU request unless the user sets them", () => {
    const envOf = (cpu: number, env = {}) => spec({ resources: { ...resources, cpu }, env }).Env
    expect(envOf(0.5)).toEqual(expect.arrayContaining(['OMP_NUM_THREADS=1', 'GOMAXPROCS=1']))
    expect(envOf(4.5)).toEqual(expect.arrayContaining(['MKL_NUM_THREADS=4', 'PYTHON_CPU_COUNT=4']))
    // PyTorch prefers MKL_NUM_THREADS, so a default for it would override the user's choice.
    const chosen = envOf(4, { OMP_NUM_THREADS: '2' })?.filter((line) => /^(OMP|MKL|RAYON)/.test(line))
    expect(chosen).toEqual(['RAYON_NUM_THREADS=4', 'OMP_NUM_THREADS=2'])
  })
  const variables = (...args: Parameters<typeof spec>): Record<string, string> =>
    Object.fromEntries(spec(...args).Env?.map((line) => line.split('=') as [string, string]) ?? [])
  const inImage = (imageEnv: object) => ({ setup: { imageEnv, command: [], groups: [] } as never })
  const shared = { gpus: ['GPU-a'], gpuShare: { bytes: 10 * 1024 ** 3, fraction: '0.375' } }

  test("limits a share with the frameworks' variables, and with the driver's where the host supports them", () => {
    expect(variables(shared)).toMatchObject({ XLA_PYTHON_CLIENT_MEM_FRACTION: '0.375' })
    expect(variables(shared)).not.toHaveProperty('NVIDIA_GPU_MEMORY_LIMIT')
    const toolkit = { libraries: false, memoryLimit: true }
    expect(variables({ ...shared, env: { NVIDIA_GPU_MEMORY_LIMIT: '99999' } }, { toolkit })).toMatchObject({
      NVIDIA_GPU_MEMORY_REQUEST: '0',
      NVIDIA_GPU_MEMORY_LIMIT: '10240',
    })
    expect(Object.keys(variables({ gpus: ['GPU-a'] }, { toolkit })).join()).not.toMatch(
      /FRACTION|MEMORY_LIMIT/,
    )
  })
  test.each([
    [{}, {}, 'compute,utility,video,graphics'],
    [{ NVIDIA_DRIVER_CAPABILITIES: 'compute,display' }, {}, 'compute,utility,video,graphics,display'],
    [{ NVIDIA_DRIVER_CAPABILITIES: 'all' }, {}, undefined],
    [{}, { NVIDIA_DRIVER_CAPABILITIES: 'compute' }, 'compute'],
  ])(
    "asks NVIDIA's hook for video and EGL, with %j in the image and %j in the spec",
    (image, env, expected) => {
      const on = { ...inImage(image), toolkit: { libraries: true, memoryLimit: false } }
      expect(variables({ gpus: ['GPU-a'], env }, on)['NVIDIA_DRIVER_CAPABILITIES']).toBe(expected)
    },
  )
  test("keeps compiled kernels in the user's cache, apart for each image, unless the image has a place for them", () => {
    const job = { gpus: ['GPU-a'], cache: '/data/cache' }
    const first = variables(job)
    for (const name of [
      'TORCHINDUCTOR_CACHE_DIR',
      'TRITON_CACHE_DIR',
      'CUDA_CACHE_PATH',
      'JAX_COMPILATION_CACHE_DIR',
    ]) {
      expect(first[name]).toMatch(/^\/run\/submarine\/cache\/compiled\//)
      expect(variables({ ...job, task: 'exp-2-worker-0' })[name]).toBe(first[name])
      expect(variables(job, inImage({ [name]: '/opt/kernels' }))).not.toHaveProperty(name)
    }
    expect(variables({ ...job, image: 'python:3.13' })['TRITON_CACHE_DIR']).not.toBe(
      first['TRITON_CACHE_DIR'],
    )
    // JAX rejects its own entries for CPUs, with errors in the log: https://github.com/jax-ml/jax/issues/38445
    for (const other of [{ gpus: [] }, { gang: true }])
      expect(variables({ ...job, ...other })).not.toHaveProperty('JAX_COMPILATION_CACHE_DIR')
  })
  test('requests GPUs from Docker by UUID', () => {
    const gpus = ['GPU-a', 'GPU-b']
    const config = spec({ gpus }, { nvidia: gpuRequest('hook', gpus, []) })
    expect(config.HostConfig?.DeviceRequests).toEqual([
      { Driver: 'nvidia', DeviceIDs: ['GPU-a', 'GPU-b'], Capabilities: [['gpu']] },
    ])
    expect(config.Env).toContain('NVIDIA_VISIBLE_DEVICES=GPU-a,GPU-b')
    const secrets = {
      folder: '/s',
      env: { NVIDIA_VISIBLE_DEVICES: 'all', CUDA_VISIBLE_DEVICES: '0', KEY: 'k' },
    }
    const given = spec({ gpus: ['GPU-a'], secrets }).Env?.filter((line) => /KEY|VISIBLE/.test(line))
    expect(given).toEqual(['KEY=k', 'NVIDIA_VISIBLE_DEVICES=GPU-a', 'HIP_VISIBLE_DEVICES='])
    // GPU indexes start at 0 in the container, so the user's host indexes are dropped.
    expect(config.Env?.some((line) => line.startsWith('CUDA_VISIBLE_DEVICES'))).toBe(false)
  })
  test('passes AMD GPUs to the container as device files with their groups', () => {
    const gpu = {
      uuid: 'GPU-1f',
      index: 0,
      vendor: 'amd',
      model: 'MI300X',
      memory: 1,
      device: '/dev/dri/renderD129',
    } as const
    const config = spec({ gpus: ['GPU-1f'] }, { gpus: [gpu], deviceGroups: ['44', '109'] })
    expect(config.HostConfig?.DeviceRequests).toBeUndefined()
    expect(config.HostConfig).toMatchObject({
      Devices: [
        { PathOnHost: '/dev/kfd', PathInContainer: '/dev/kfd', CgroupPermissions: 'rwm' },
        { PathOnHost: '/dev/dri/renderD129', PathInContainer: '/dev/dri/renderD129' },
      ],
      GroupAdd: ['44', '109'],
    })
    expect(config.Env).toContain('NVIDIA_VISIBLE_DEVICES=void')
  })
  test('clamps CPU and memory limits to the range that Docker accepts', () => {
    const small = spec({ resources: { ...resources, cpu: 0.001, memory: 1000 } }).HostConfig
    expect(small).toMatchObject({ NanoCpus: 10_000_000, Memory: 6 * 1024 ** 2 })
    expect(spec({ resources: { ...resources, cpu: 64 } }).HostConfig?.NanoCpus).toBe(8_000_000_000)
    expect(spec({}, { cpuQuota: false }).HostConfig?.NanoCpus).toBeUndefined()
  })
  test('maps host.docker.internal to 127.0.0.1 on the host network', () => {
    expect(spec({}, { network: 'host' }).HostConfig).toMatchObject({
      NetworkMode: 'host',
      ExtraHosts: ['host.docker.internal:127.0.0.1'],
    })
  })
  test('replaces invalid characters in container names', () => {
    expect(containerName('a/b c:d', 1)).toBe('sdc-a_b_c_d-1')
  })
  test('filters containers by cluster, node, task and attempt labels', () => {
    expect(labelFilter(owner, { task: 't', attempt: 1 })).toEqual([
      'submarine.cluster=c1',
      'submarine.node=node-1',
      'submarine.task=t',
      'submarine.attempt=1',
    ])
  })
})

test.each([
  [
    [
      { Subnet: 'fd00::/64', Gateway: 'fd00::1' },
      { Subnet: '10.9.0.0/24', Gateway: '10.9.0.254' },
    ],
    '10.9.0.254',
  ],
  [[{ Subnet: '172.17.0.0/16' }], '172.17.0.1'],
])("finds the host's address on a bridge with %j", (Config, gateway) => {
  expect(gatewayOf({ IPAM: { Driver: 'default', Config } })).toBe(gateway)
})
