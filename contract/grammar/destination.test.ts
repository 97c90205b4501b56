import { expect, test } from 'vitest'
import { parseDestination } from './destination.ts'

test.each([
  ['10.0.0.0/8', { family: 4, address: '10.0.0.0', prefix: 8 }],
  ['10.0.0.5:2049', { family: 4, address: '10.0.0.5', prefix: 32, port: 2049 }],
  ['fd00::5:443', { family: 6, address: 'fd00::5:443', prefix: 128 }],
  ['[fd00::/8]:443', { family: 6, address: 'fd00::', prefix: 8, port: 443 }],
])('parses the network destination %s', (text, expected) => expect(parseDestination(text)).toEqual(expected))

test.each([
  '',
  'nas.lab',
  '10.0.0.0/33',
  '010.0.0.1',
  '10.0.0.1:0',
  '10.0.0.1:65536',
  '::ffff:10.0.0.1',
  '::1\n-F',
  '::1 -j ACCEPT',
])('rejects the network destination %j', (text) => expect(parseDestination(text)).toBeUndefined())
