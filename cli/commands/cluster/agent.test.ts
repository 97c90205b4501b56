import { describe, expect, it } from 'vitest'
import type * as realAgent from '../../../agent/main.ts'
import type { AgentModule, AgentOptions, PeerAddress } from '../../agent-module.ts'
import { createProgram } from '../../program.ts'
import type { Terminal } from '../../terminal.ts'
import { readStartOptions } from './agent.ts'

const terminal: Terminal = {
  env: {},
  cwd: '/',
  stdin: process.stdin,
  interactive: false,
  out: () => undefined,
  err: () => undefined,
  paint: (_, text) => text,
}

/** A compile-time check that the agent's entry point has the type that the CLI expects. */
export const fits = (agent: typeof realAgent): AgentModule => agent

/** Runs the command with a fake agent that records its calls. */
async function run(...args: string[]) {
  const calls: { start?: AgentOptions; peers?: [string, readonly PeerAddress[]]; stopped: boolean } = {
    stopped: false,
  }
  const agent = {
    startAgent: (options: AgentOptions) => {
      calls.start = options
      process.nextTick(() => process.emit('SIGTERM', 'SIGTERM'))
      return Promise.resolve({ stop: () => Promise.resolve(void (calls.stopped = true)) })
    },
    setPeers: (...peers: [string, readonly PeerAddress[]]) => Promise.resolve(void (calls.peers = peers)),
  }
  const program = await createProgram(
    { terminal, loadAgent: () => Promise.resolve(agent as Partial<AgentModule> as AgentModule) },
    '0',
    'agent',
  )
  await program.parseAsync(['node', 'submarine', 'agent', ...args])
  return calls
}

describe('submarine agent', () => {
  it('`agent start` passes every option to the agent and stops the agent on SIGTERM', async () => {
    const calls = await run(
      'start',
      '--data',
      'data',
      '--create',
      '--cluster-name',
      'lab',
      '--name',
      'node-1',
      '--advertise',
      '10.0.0.1:7460',
      '--bind',
      '[::]:7460',
      '--share-cpu',
      '1500m',
      '--share-memory',
      '2Gi',
      '--visible-gpus',
      'GPU-1, GPU-2',
      '--default-image',
      'base:1',
      '--docker-socket',
      '/run/d.sock',
      '--process-runtime',
      '--gateway-port',
      '0',
      '--http-loopback',
      '7000',
      '--log-level',
      'warn',
    )
    expect(calls).toMatchObject({ stopped: true })
    expect(calls.start).toEqual({
      data: '/data',
      create: { clusterName: 'lab' },
      name: 'node-1',
      advertise: '10.0.0.1:7460',
      bind: '[::]:7460',
      share: { cpu: 1.5, memory: 2 * 1024 ** 3, gpus: ['GPU-1', 'GPU-2'] },
      defaultImage: 'base:1',
      dockerSocket: '/run/d.sock',
      docker: true,
      processRuntime: true,
      gatewayPort: 0,
      httpLoopback: 7000,
      logLevel: 'warn',
    })
  })

  it('`agent start` fills in default options for a restart, --create and --join', async () => {
    const plain = { data: '/d', docker: true, processRuntime: false, logLevel: 'info' }
    expect((await run('start', '--data', '/d')).start).toEqual(plain)
    expect((await run('start', '--create', '--data', '/d')).start).toEqual({
      ...plain,
      create: { clusterName: 'submarine' },
    })
    expect((await run('start', '--join', 'TOKEN', '--data', '/d', '--no-docker')).start).toEqual({
      ...plain,
      join: 'TOKEN',
      docker: false,
    })
  })

  it.each([
    { create: true, join: 't' },
    { clusterName: 'lab' },
    { visibleGpus: 'GPU-1,,' },
    { dockerSocket: '/x', docker: false },
  ])('rejects the `agent start` options %j', (options) => {
    const base = { data: 'd', docker: true, logLevel: 'info' }
    expect(() => readStartOptions({ ...base, ...options }, '/')).toThrow()
  })

  it('`agent set-peer` passes the new addresses to the agent', async () => {
    const calls = await run('set-peer', '--data', 'tmp', 'node-1=10.0.0.1:7460', 'node-2=[fd00::2]:7460')
    expect(calls.peers).toEqual([
      '/tmp',
      [
        { node: 'node-1', address: '10.0.0.1:7460' },
        { node: 'node-2', address: '[fd00::2]:7460' },
      ],
    ])
  })
})
