import { describe, expect, test } from 'vitest'
import type { HostView } from '../../../main/bridge/hosts.ts'
import { othersThan, addressesIn, isPartlyInstalled, mayFail, countHosts } from './hosts.ts'

describe('addresses', () => {
  test('are read as people write and paste them', () => {
    for (const text of ['lab@10.0.0.5 gpu-2', 'ssh lab@10.0.0.5, gpu-2', ' lab@10.0.0.5\ngpu-2 gpu-2 '])
      expect(addressesIn(text)).toEqual({ targets: ['lab@10.0.0.5', 'gpu-2'], wrong: undefined })
    expect(addressesIn('lab@[fd00::5]:2222').wrong).toBeUndefined()
  })

  test('that are none are named', () => {
    for (const word of ['lab@', 'https://gpu-1', '-p', 'a@b@c', 'gpu-1:ssh'])
      expect(addressesIn(`gpu-1 ${word}`).wrong).toBe(word)
  })
})

test('so many may fail as the cluster has voters for', () => {
  expect([1, 2, 3, 4, 5, 20].map(mayFail)).toEqual([0, 0, 1, 1, 2, 2])
})

test('a host with a failed check is not installed on by the next click', () => {
  const host = (phase: HostView['phase'], state?: 'ok' | 'failed') =>
    ({ phase, checks: state ? [{ id: 'gpu', state }] : [], ignored: [] as string[] }) as HostView
  const hosts = [host('ready', 'ok'), host('ready', 'failed'), host('asking'), host('waiting'), host('done')]
  expect(countHosts({ hosts })).toEqual({ ready: 1, open: 2, working: 1, done: 1 })
  const ignored = hosts.map((one) => ({ ...one, ignored: ['gpu'] }))
  expect(countHosts({ hosts: ignored })).toMatchObject({ ready: 2, open: 1 })
})

test('what is to be cleaned before it is given up has no part in a cluster yet, not even as its maker', () => {
  const steps = [{ id: 'member', state: 'failed' }]
  const host = { target: 'lab@a', phase: 'stopped', steps, cluster: null } as unknown as HostView
  const made = { ...host, cluster: { id: 'c1', name: 'lab' } }
  expect([isPartlyInstalled(host, 'lab@a'), isPartlyInstalled(made, 'lab@b')]).toEqual([true, true])
  expect(isPartlyInstalled(made, 'lab@a')).toBe(false)
})

test('a host that joins is not counted twice, whether it is known by address or by name', () => {
  const nodes = [
    { name: 'gpu-1', address: '10.0.0.5:7460' },
    { name: 'gpu-2', address: '10.0.0.6:7460' },
    { name: 'gpu-3', address: '10.0.0.7:7460' },
  ]
  expect(othersThan([{ target: 'lab@10.0.0.6:22', node: null }], nodes)).toBe(2)
  expect(othersThan([{ target: 'gpu-server-3', node: 'gpu-3' }], nodes)).toBe(2)
})
