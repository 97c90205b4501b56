import { expect, test } from 'vitest'
import { defaultRanges, freeSubnet, isSubnetRange } from './subnets.ts'

test('skips the subnets that are in use, and wraps around the end of the range', () => {
  const used = ['10.8.12.0/24', '10.8.0.53', 'fd00::/8', 'gpu-1']
  expect(freeSubnet(['10.8.0.0/20'], { used, clients: [] }, 3)).toBe('10.8.4.0/22')
  expect(freeSubnet(['10.8.0.0/20'], { used: ['10.0.0.0/8'], clients: [] })).toBeUndefined()
})

test("takes a subnet in a client's /16 only if there is no other", () => {
  const clients = ['172.27.128.9']
  expect(freeSubnet(defaultRanges, { used: [], clients })).toBe('10.227.128.0/22')
  expect(freeSubnet(['172.27.128.0/17'], { used: [], clients })).toBe('172.27.132.0/22')
})

test('finds a default subnet on a host whose VPN routes all private addresses', () => {
  const used = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16']
  expect(freeSubnet(defaultRanges, { used, clients: [] })).toBe('198.19.128.0/22')
})

test('accepts only non-public IPv4 ranges with space for several subnets', () => {
  const valid = [...defaultRanges, '192.168.240.0/20', '10.0.0.0/8']
  const invalid = [
    '10.0.0.0/24',
    '10.0.0.1/16',
    '8.8.0.0/16',
    '127.0.0.0/8',
    '10.0.0.0/7',
    'fd00::/8',
    '10.0.0.0/16:80',
    '',
  ]
  expect([...valid, ...invalid].filter(isSubnetRange)).toEqual(valid)
})
