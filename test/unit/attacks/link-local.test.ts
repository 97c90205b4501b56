import { promises as dns } from 'node:dns'
import { Map as Table } from 'immutable'
import { afterEach, expect, test, vi } from 'vitest'
import { EngineImages, type ImagesOptions } from '../../../agent/node/runtimes/docker/image.ts'
import { checkOut } from '../../../agent/sandbox/program/git.ts'
import { connect } from '../../../agent/sandbox/program/postgres.ts'
import { refuseLinkLocal } from '../../../agent/external-storage/network.ts'

const resolveTo = (...all: string[]) =>
  vi
    .spyOn(dns, 'lookup')
    .mockResolvedValue(all.map((address) => ({ address, family: address.includes(':') ? 6 : 4 })) as never)
afterEach(() => void vi.restoreAllMocks())

const notFound = () => Promise.reject(Object.assign(new Error('no such image'), { statusCode: 404 }))
const images = new EngineImages({
  engine: { client: async () => ({ getImage: () => ({ inspect: notFound }) }) },
  cluster: {
    state: () => ({ images: Table() }),
    pulls: { begin: () => undefined },
    brought: { recover: () => undefined },
    registry: { problemSince: () => undefined },
    upstream: { path: () => undefined },
    digestNow: async () => undefined,
  },
} as unknown as ImagesOptions)

test.each([
  ['git server', () => checkOut({ url: 'ssh://git@evil.test:2222/code.git' }, () => undefined)],
  ['database', () => connect({ id: 'db', url: 'postgres://evil.test/db', credentials: {} })],
  ['registry', () => images.ensure('evil.test:5000/tool:1')],
])('attack: rejects a %s whose name resolves to a link-local address', async (_, use) => {
  resolveTo('10.0.0.1', '169.254.169.254')
  await expect(use()).rejects.toThrow('evil.test: it leads to the link-local address 169.254.169.254')
})

test.each(['fe80::1', 'fd00:ec2::254', '::ffff:169.254.169.254', '::ffff:100.100.100.200'])(
  'attack: rejects a host name that resolves to %s',
  async (address) => {
    resolveTo(address)
    await expect(refuseLinkLocal('evil.test')).rejects.toThrow('link-local')
  },
)

test('allows connecting to a host that resolves to both a private and an IPv6 link-local address', async () => {
  resolveTo('fe80::1', '10.0.0.1')
  await expect(refuseLinkLocal('git.local')).resolves.toBeUndefined()
})
