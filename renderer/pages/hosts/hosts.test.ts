import { describe, expect, test } from 'vitest'
import type { HostView } from '../../../main/bridge/hosts.ts'
import { othersThan, addressesIn, isPartlyInstalled, mayFail, countHosts } from './hosts.ts'

describe('host addresses', () => {
  test('parses a pasted list of SSH addresses and removes duplicates', () => {
    for (const text of ['lab@10.0.0.5 gpu-2', 'ssh lab@10.0.0.5, gpu-2', ' lab@10.0.0.5\ngpu-2 gpu-2 '])
      expect(addressesIn(text)).toEqual({ targets: ['lab@10.0.0.5', 'gpu-2'], wrong: undefined })
    expect(addressesIn('lab@[fd00::5]:2222').wrong).toBeUndefined()
  })

  test('reports an invalid SSH address', () => {
    for (const word of ['lab@', 'https://gpu-1', '-p', 'a@b@c', 'gpu-1:ssh'])
      expect(addressesIn(`gpu-1 ${word}`).wrong).toBe(word)
  })
})

test('computes the tolerated node failures for each cluster size', () => {
  expect([1, 2, 3, 4, 5, 20].map(mayFail)).toEqual([0, 0, 1, 1, 2, 2])
})

test('a host that fails a preflight check is not ready to install unless the user ignores the check', () => {
  const host = (phase: HostView['phase'], state?: 'ok' | 'failed') =>
    ({ phase, checks: state ? [{ id: 'gpu', state }] : [], ignored: [] as string[] }) as HostView
  const hosts = [host('ready', 'ok'), host('ready', 'failed'), host('asking'), host('waiting'), host('done')]
  expect(countHosts({ hosts })).toEqual({ ready: 1, open: 2, working: 1, done: 1 })
  const ignored = hosts.map((one) => ({ ...one, ignored: ['gpu'] }))
  expect(countHosts({ hosts: ignored })).toMatchObject({ ready: 2, open: 1 })
})

test('a failed setup marks a host as partly installed, unless it already runs the new cluster', () => {
  const steps = [{ id: 'member', state: 'failed' }]
  const host = { target: 'lab@a', phase: 'stopped', steps, cluster: null } as unknown as HostView
  const withCluster = { ...host, cluster: { id: 'c1', name: 'lab' } }
  expect([isPartlyInstalled(host, 'lab@a'), isPartlyInstalled(withCluster, 'lab@b')]).toEqual([true, true])
  expect(isPartlyInstalled(withCluster, 'lab@a')).toBe(false)
})

test('host setup does not count a joining host twice when it already appears in the node list', () => {
  const nodes = [
    { name: 'gpu-1', address: '10.0.0.5:7460' },
    { name: 'gpu-2', address: '10.0.0.6:7460' },
    { name: 'gpu-3', address: '10.0.0.7:7460' },
  ]
  expect(othersThan([{ target: 'lab@10.0.0.6:22', node: null }], nodes)).toBe(2)
  expect(othersThan([{ target: 'gpu-server-3', node: 'gpu-3' }], nodes)).toBe(2)
})
