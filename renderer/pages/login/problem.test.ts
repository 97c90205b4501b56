import { expect, it } from 'vitest'
import { problemIn } from './problem.ts'

const encoded = (value: unknown) => encodeURIComponent(JSON.stringify(value))

it('the login page decodes a login error passed to it, and ignores a malformed one', () => {
  expect(problemIn(encoded({ code: 'forbidden', detail: 'not in the group', hint: 'Ask.' }))).toMatchObject({
    code: 'forbidden',
    message: 'not in the group',
    hint: 'Ask.',
  })
  for (const text of ['%', 'null', encoded({ code: 'toString' }), encoded({ code: 1 }), encoded([])])
    expect(problemIn(text)).toBeUndefined()
})
