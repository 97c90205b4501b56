import { describe, expect, it } from 'vitest'
import { z } from 'zod'
import { nearest } from './nearest.ts'
import { fieldErrors } from '../api/problem-schema.ts'
import { parseSpec } from '../workload/spec.ts'

describe('spelling suggestions', () => {
  const known = ['command', 'env', 'environment', 'image', 'replicas', 'timeout']
  it.each([
    ['comand', 'command'],
    ['Command', 'command'],
    ['commnad', 'command'],
    ['enviroment', 'environment'],
    ['replica', 'replicas'],
    ['evn', 'env'],
  ])('corrects the typo %s to %s', (word, meant) => expect(nearest(word, known)).toBe(meant))
  it.each(['x', 'en', 'colour', 'constructor', ''])('suggests no spelling correction for %j', (word) =>
    expect(nearest(word, known)).toBeUndefined(),
  )
})

describe('unknown fields', () => {
  const errorsOf = (input: unknown) => {
    const parsed = parseSpec(input)
    return 'errors' in parsed ? parsed.errors.map(({ pointer, message }) => `${pointer} ${message}`) : []
  }

  it('suggests the closest name for an unknown spec field at any depth', () => {
    expect(errorsOf({ name: 'a', comand: 'x', coffee: 1, command: 'x' })).toEqual([
      '/comand unknown field; did you mean "command"?',
      '/coffee unknown field',
    ])
    expect(errorsOf({ name: 'a', roles: { worker: { command: 'x', replica: 2 } } })).toEqual([
      '/roles/worker/replica unknown field; did you mean "replicas"?',
    ])
    expect(errorsOf({ name: 'a', command: 'x', environment: { imgae: 'b' } })).toContain(
      '/environment/imgae unknown field; did you mean "image"?',
    )
  })

  it('suggests the closest name for an unknown field in a request body', () => {
    const Body = z.strictObject({ reason: z.string(), at: z.array(z.strictObject({ node: z.string() })) })
    const { error } = Body.safeParse({ reson: '', reason: '', at: [{ node: 'a', nod: 'b' }] })
    expect(error && fieldErrors(error, ['body'], Body)).toEqual([
      {
        pointer: '/body/at/0/nod',
        message: 'unknown field; did you mean "node"?',
        key: 'unknownField',
        args: { meant: 'node' },
      },
      {
        pointer: '/body/reson',
        message: 'unknown field; did you mean "reason"?',
        key: 'unknownField',
        args: { meant: 'reason' },
      },
    ])
  })
})
