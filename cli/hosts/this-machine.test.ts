import { PassThrough } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import type { Terminal } from '../terminal.ts'
import { runCli } from '../testing/run-cli.ts'
import { chooseAddress } from './this-machine.ts'

const script = { interactive: false } as Terminal
const addresses = (...pairs: string[]) =>
  pairs.map((pair) => ({ device: pair.split(' ')[0] ?? '', address: pair.split(' ')[1] ?? '' }))
const loopback = ['lo 127.0.0.1', 'lo ::1']
const two = addresses(...loopback, 'tailscale0 100.64.0.1', 'eno1 10.0.0.5')

test.each([
  [['docker0 172.17.0.1', 'br-0123456789ab 172.18.0.1', 'virbr0 192.168.122.1', 'eno1 10.0.0.5'], '10.0.0.5'],
  [['idrac 169.254.1.2', 'br0 10.0.0.5', 'br0 2001:db8::5'], '10.0.0.5'],
  [['eno1 fe80::1', 'eno1 2001:db8::5'], '2001:db8::5'],
])('advertises the only address of %j that other machines can reach', async (pairs, expected) => {
  expect(await chooseAddress(script, addresses(...loopback, ...pairs), undefined)).toBe(expected)
})

test('advertises neither loopback nor one of several addresses, unless the user chooses it', async () => {
  await expect(chooseAddress(script, addresses(...loopback), undefined)).rejects.toThrow('no network address')
  await expect(chooseAddress(script, two, undefined)).rejects.toThrow('several addresses')
  await expect(chooseAddress(script, two, '10.0.0.6')).rejects.toThrow('not an IP address of this machine')
  expect(await chooseAddress(script, two, '127.0.0.1')).toBe('127.0.0.1')
  const stdin = new PassThrough()
  const terminal = { interactive: true, stdin, err: () => undefined } as unknown as Terminal
  const chosen = chooseAddress(terminal, two, undefined)
  stdin.write('10.0.0.5\n')
  expect(await chosen).toBe('10.0.0.5')
})

test('refuses to create a cluster on a computer that does not run Linux', async () => {
  const { platform } = process
  Object.defineProperty(process, 'platform', { value: 'darwin' })
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: platform }))
  expect(await runCli(['cluster', 'create'], {})).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('the agent runs only on Linux'),
  })
})

test('reports an unreachable host before it builds the agent', async () => {
  const { stderr } = await runCli(['cluster', 'create', 'lab@127.0.0.1:1'], {})
  expect(stderr).toMatch(/^error: Cannot connect to 127\.0\.0\.1/)
})
