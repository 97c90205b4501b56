import { describe, expect, it } from 'vitest'
import { routes } from '../index.ts'

describe("a sampler's suggestion", () => {
  const parse = (trial: object) => routes['sweeps.sample'].body.safeParse({ trial: { number: 0, ...trial } })

  it('must have parameters with scalar values', () => {
    expect(parse({ parameters: { lr: 0.1, optimizer: 'adam', warmup: true } }).success).toBe(true)
    expect(parse({ parameters: { lr: null } }).success).toBe(false)
    expect(parse({}).success).toBe(false)
  })

  it('gets one error for thousands of invalid parameters', () => {
    const parameters = Object.fromEntries(Array.from({ length: 19_000 }, (_, at) => [`p${at}`, null]))
    expect(parse({ parameters }).error?.issues.length).toBe(1)
  })
})
