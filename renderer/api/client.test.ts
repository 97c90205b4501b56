import { describe, expect, test } from 'vitest'
import { type ProblemCode, ProblemError } from '../../contract/api/problem.ts'
import { createApi, problemFrom, problemText } from './client.ts'

const problem = (code: ProblemCode) => {
  const error = new ProblemError(code)
  return Response.json(error.toProblem(), { status: error.status })
}
const page = () => Response.json({ items: [], next_page_token: null, resource_version: 3 })

/** Creates an API client with scripted responses, and records its requests. */
function apiOver(...answers: (() => Response)[]) {
  const requests: { path: string; key: string | undefined }[] = []
  let logouts = 0
  const api = createApi({
    send: async (path, init) => {
      requests.push({ path, key: (init.headers as Record<string, string>)['idempotency-key'] })
      return (answers.length > 1 ? answers.shift() : answers[0])?.() ?? page()
    },
    onLoggedOut: () => logouts++,
    sleep: async () => {},
  })
  return { api, requests, logouts: () => logouts }
}
const body = { name: 'a', command: 'true' }

describe("the console's API client", () => {
  test('the console retries a read request while the cluster has no leader', async () => {
    const { api, requests } = apiOver(
      () => problem('no_leader'),
      () => problem('busy'),
      page,
    )
    await expect(api.call('nodes.list', {})).resolves.toMatchObject({ resource_version: 3 })
    expect(requests).toHaveLength(3)
  })

  test('the console reuses the idempotency key when it retries a POST', async () => {
    const { api, requests } = apiOver(
      () => problem('outcome_unknown'),
      () => problem('no_leader'),
      page,
    )
    await api.call('experiments.create', { body })
    expect(new Set(requests.map(({ key }) => key)).size).toBe(1)
    expect(requests[0]?.key).toMatch(/^[0-9a-f]{32}$/)
  })

  test('the console uses a new idempotency key for each submitted request', async () => {
    const { api, requests } = apiOver(page)
    await api.call('experiments.create', { body })
    await api.call('experiments.create', { body })
    expect(requests[0]?.key).not.toBe(requests[1]?.key)
  })

  test('the console does not retry a failed login request', async () => {
    const { api, requests } = apiOver(() => problem('no_leader'))
    await expect(api.call('login.create', { body: { user: 'a', password: 'b' } })).rejects.toThrow()
    expect(requests).toHaveLength(1)
  })

  test('the console does not retry a read after a not_found error', async () => {
    const { api, requests } = apiOver(() => problem('not_found'))
    await expect(api.call('nodes.get', { params: { node: 'x' } })).rejects.toMatchObject({
      code: 'not_found',
    })
    expect(requests).toHaveLength(1)
  })

  test('the console logs out when its login is rejected, but not after a mistyped password', async () => {
    const out = apiOver(() => problem('unauthenticated'))
    await expect(out.api.call('me.get', {})).rejects.toThrow()
    expect(out.logouts()).toBe(1)
    const wrong = apiOver(() => problem('bad_credentials'))
    await expect(wrong.api.call('login.create', { body: { user: 'a', password: 'b' } })).rejects.toThrow()
    expect(wrong.logouts()).toBe(0)
  })

  test('the console converts an unexpected exception to an internal error', () => {
    expect(problemFrom(new TypeError('x is not a function'))).toMatchObject({
      code: 'internal',
      message: 'x is not a function',
    })
  })

  test('formats a validation error with the name of its field', () => {
    const errors = [{ pointer: '/holders/0', message: 'there is no team visoin' }]
    const problem = new ProblemError('invalid_request', undefined, { errors })
    expect(problemText(problem)).toBe('holders: there is no team visoin')
  })
})

test("keeps the hint of a field's error, and names a page instead of a command", () => {
  const errors = [{ pointer: '/team', message: 'not found' }]
  const error = new ProblemError('invalid_spec', undefined, {
    errors,
    hint: 'Run `submarine team list` to see all teams.',
  })
  expect(problemText(error)).toBe('team: not found. Open the page “Teams” to see all teams.')
  expect(problemText(new ProblemError('invalid_spec', undefined, { errors }), [])).toBe('')
})
