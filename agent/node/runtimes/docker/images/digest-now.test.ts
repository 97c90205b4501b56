import { expect, it } from 'vitest'
import { digestNow, type DigestNowOptions } from './digest-now.ts'

const digest = `sha256:${'ab'.repeat(32)}`
const options = (answer: () => Promise<unknown>, known = false) =>
  ({
    engine: { client: async () => ({ getImage: () => ({ distribution: answer }) }) },
    upstream: { path: () => (known ? 'upstream/x' : undefined), digestOf: async () => digest },
    patienceMs: 20,
  }) as unknown as DigestNowOptions
const none = () => Promise.reject(new Error('no such host'))

it('resolves an image digest through Docker, or directly from a configured registry', async () => {
  const engine = options(() => Promise.resolve({ Descriptor: { digest } }))
  expect(await digestNow(engine)('python:3.12')).toBe(digest)
  expect(await digestNow(options(none, true))('registry.lab/tool')).toBe(digest)
})

it('resolves no digest for an image that is already pinned, invalid or cannot be looked up', async () => {
  expect(await digestNow(options(none))('python')).toBeUndefined()
  expect(await digestNow(options(none, true))(`registry.lab/tool@${digest}`)).toBeUndefined()
  expect(await digestNow(options(none, true))('No Name')).toBeUndefined()
})

it('skips an unresponsive registry after one digest lookup times out', async () => {
  let calls = 0
  const resolveDigest = digestNow(options(() => new Promise(() => calls++)))
  for (const name of ['python', 'python:3.12', 'ana/tool']) expect(await resolveDigest(name)).toBeUndefined()
  expect(calls).toBe(1)
  expect(await resolveDigest('10.0.0.5/tool')).toBeUndefined()
  expect(calls).toBe(2)
})
