import { expect, it } from 'vitest'
import { digestNow, type DigestNowOptions } from './digest-now.ts'

const digest = `sha256:${'ab'.repeat(32)}`
const told = (answer: () => Promise<unknown>, known = false) =>
  ({
    engine: { client: async () => ({ getImage: () => ({ distribution: answer }) }) },
    upstream: { path: () => (known ? 'upstream/x' : undefined), digestOf: async () => digest },
    patienceMs: 20,
  }) as unknown as DigestNowOptions
const none = () => Promise.reject(new Error('no such host'))

it('is told by the engine, and of a registry that is known by that', async () => {
  const engine = told(() => Promise.resolve({ Descriptor: { digest } }))
  expect(await digestNow(engine)('python:3.12')).toBe(digest)
  expect(await digestNow(told(none, true))('registry.lab/tool')).toBe(digest)
})

it('is not asked where the name has it, or is none', async () => {
  expect(await digestNow(told(none))('python')).toBeUndefined()
  expect(await digestNow(told(none, true))(`registry.lab/tool@${digest}`)).toBeUndefined()
  expect(await digestNow(told(none, true))('No Name')).toBeUndefined()
})

it('of a registry that does not answer is waited for once, for a moment', async () => {
  let asked = 0
  const tell = digestNow(told(() => new Promise(() => asked++)))
  for (const name of ['python', 'python:3.12', 'ana/tool']) expect(await tell(name)).toBeUndefined()
  expect(asked).toBe(1)
  expect(await tell('10.0.0.5/tool')).toBeUndefined()
  expect(asked).toBe(2)
})
