import { setTimeout as delay } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { type Client, createClient } from '../../contract/api/client.ts'
import { type ProblemCode, ProblemError } from '../../contract/api/problem.ts'
import type { Host } from '../ssh/host.ts'
import type { StepContext } from './installation.ts'
import { joinMode, waitForNode } from './member.ts'
import { aliveScript } from './on-host.ts'

test('pauses between status checks while waiting for a slow host to join', async () => {
  const began = Date.now()
  let busyMs = 0
  const run = async (script: string) => {
    const calledAt = Date.now()
    await delay(200)
    busyMs += Date.now() - calledAt
    if (script === aliveScript) return { code: 0, out: 'alive=yes\n', err: '' }
    const out = calledAt - began > 1_500 ? 'cluster=c1\ncluster_name=lab\nnode=node-2\nname=gpu-2\n' : ''
    return { code: 0, out, err: '' }
  }
  const mode = { ...joinMode('c1', () => Promise.reject(new Error('unused'))), ready: async () => true }
  const host = { run } as unknown as Host
  const work: Omit<StepContext, 'bundle' | 'bundles'> = {
    host,
    mode,
    advertise: '10.0.0.2:7460',
    setDetail: () => undefined,
    show: () => undefined,
  }
  expect(await waitForNode(work as StepContext)).toMatchObject({ node: 'node-2', name: 'gpu-2' })
  expect(busyMs).toBeLessThan((Date.now() - began) / 2)
})

test('host setup keeps waiting for a join during a Raft election, but stops if the login expires', async () => {
  const readyAfter = (code: ProblemCode) => {
    const client = createClient(() => Promise.reject(new ProblemError(code)))
    return joinMode('c1', (job) => job(client)).ready('gpu-2')
  }
  expect(await readyAfter('not_found')).toBe(false)
  expect(await readyAfter('no_leader')).toBe(false)
  await expect(readyAfter('unauthenticated')).rejects.toMatchObject({ code: 'unauthenticated' })
})

test('cloned hosts get different names, and a reinstalled host keeps its own', async () => {
  const client = { call: async () => ({ items: [{ name: 'ubuntu', address: '10.0.0.1:7460' }] }) }
  const { freeName } = joinMode('c1', (job) => job(client as unknown as Client))
  const names = await Promise.all([2, 3, 2, 1].map((host) => freeName('ubuntu', `10.0.0.${host}:7460`)))
  expect(names).toEqual(['ubuntu-2', 'ubuntu-3', 'ubuntu-2', 'ubuntu'])
})
