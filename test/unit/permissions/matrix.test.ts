import { afterAll, describe, expect, it } from 'vitest'
import { actions } from '../../../contract/api/actions.ts'
import type { Route } from '../../../contract/api/route.ts'

import { routes } from '../../../contract/api/routes.ts'
import { calls, type RouteName, usual } from './calls.ts'
import { alsoNeeded, expected, expectedLists } from './expected.ts'
import {
  type Caller,
  callers,
  gpuIds,
  idOf,
  known,
  type Object,
  objects,
  openScene,
  type Scene,
  sessionLogin,
} from './users.ts'
import { sessionCell, sessionRoutes } from './session-expected.ts'

let scene: Scene | undefined
let isChanged = false
afterAll(() => scene?.served.close())

/** Returns a scene that no test has modified. */
async function unchanged(): Promise<Scene> {
  if (!scene || isChanged) scene = await openScene(scene)
  isChanged = false
  return scene
}

function urlOf(name: RouteName, object: Object): string {
  const { path }: Route = routes[name]
  const call = calls[name]?.(object) ?? {}
  const params: Record<string, string> = { ...usual(object), ...call.params }
  const filled = path.replaceAll(/\{(\w+)(\*?)\}/g, (_, key: string) => {
    const value = params[key]
    if (value === undefined) throw new Error(`calls.ts has no value for {${key}} in ${name}`)
    return encodeURIComponent(value)
  })
  return `/api/v2${filled}?${new URLSearchParams(call.query).toString()}`
}

function request(here: Scene, name: RouteName, object: Object, token: string | undefined): Promise<Response> {
  const { method, body, upload }: Route = routes[name]
  const call = calls[name]?.(object) ?? {}
  if ((body || upload) && !calls[name])
    throw new Error(`say in calls.ts how ${name} is called: '${name}': () => ({ body: … }),`)
  const json =
    call.body === undefined
      ? {}
      : { 'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json' }
  return here.served.fetch(urlOf(name, object), {
    method,
    redirect: 'manual',
    headers: { ...json, ...(token === undefined ? {} : { authorization: `Bearer ${token}` }) },
    ...(call.body === undefined ? {} : { body: JSON.stringify(call.body) }),
    ...(call.bytes ? { body: new Uint8Array(call.bytes) } : {}),
  })
}

/** Reads the whole response, or only the initial events of the endless watch stream. */
async function textOf(response: Response, name: RouteName): Promise<string> {
  if (name !== 'watch') return response.text()
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
  let text = ''
  while (reader && !/"kind":"(bookmark|usage)".*\n\n[^]*"kind":"(bookmark|usage)".*\n\n/.test(text))
    text += (await reader.read()).value ?? ''
  await reader?.cancel()
  return text
}

interface Answer {
  /** `+` if the request is allowed, otherwise the HTTP status of the refusal. */
  readonly cell: string
  readonly text: string
}

async function callRoute(
  name: RouteName,
  object: Object,
  token: (scene: Scene) => string | undefined,
): Promise<Answer> {
  const here = await unchanged()
  const bearer = token(here)
  const { index } = here.served.world.log
  const response = await request(here, name, object, bearer)
  const { status } = response
  if (status === 400 || status >= 500) throw new Error(`${name} answered ${status}: ${await response.text()}`)
  const text = status < 300 ? await textOf(response, name) : await response.text()
  const isRefused = [401, 403, 404].includes(status) && !text.includes('"bad_credentials"')
  // A refusal or a read adds at most an audit record to the log.
  if (!isRefused && routes[name].method !== 'GET' && here.served.world.log.index !== index) isChanged = true
  return { cell: isRefused ? String(status) : '+', text: isRefused ? '' : text }
}

/** Returns the private IDs in a response that the caller must not see. */
const leakedMarkers = (text: string, caller: Caller): string[] =>
  Object.keys(known).filter((mark) => text.includes(mark) && !known[mark]?.includes(caller))

async function rowOf(name: RouteName, object: Object): Promise<string> {
  const cells: string[] = []
  for (const caller of callers) {
    const { cell, text } = await callRoute(name, object, ({ tokens }) => tokens[caller])
    expect(leakedMarkers(text, caller), `${name} leaked to: ${caller}`).toEqual([])
    cells.push(cell.padEnd(3))
  }
  return cells.join(' ').trimEnd()
}

const columns = `the columns are: ${callers.join(', ')}`

describe('permission matrix', () => {
  it.each(Object.keys(routes) as RouteName[])(
    'the API route %s allows or denies each kind of caller as specified',
    async (name) => {
      const row = expected[name]
      const isAboutOne = routes[name].path.includes('{experiment}')
      const found: Record<string, string> = {}
      for (const object of isAboutOne ? objects : (['own'] as const))
        found[object] = await rowOf(name, object)
      const now = isAboutOne ? found : found['own']
      if (row === undefined)
        throw new Error(
          `expected.ts has no row for ${name}. Decide who may call it and add a row. The current result is\n'${name}': ${JSON.stringify(now)},\n${columns}`,
        )
      expect(now, columns).toEqual(row)
    },
    60_000,
  )

  it('the permission tests list only routes that exist', () => {
    expect(Object.keys(expected).filter((name) => !Object.hasOwn(routes, name))).toEqual([])
  })
})

it(
  "allows a session's login only the listed API routes, and only as a member",
  { timeout: 120_000 },
  async () => {
    for (const name of Object.keys(routes) as RouteName[])
      for (const object of routes[name].path.includes('{experiment}') ? objects : (['own'] as const)) {
        const row = expected[name]
        const isAllowed =
          sessionRoutes.includes(name) || ['public', 'join token'].includes(routes[name].access)
        const { cell, text } = await callRoute(name, object, ({ served }) => sessionLogin(served))
        expect
          .soft(cell, `${name} (${object}); see session-expected.ts`)
          .toBe(sessionCell(isAllowed, typeof row === 'string' ? row : row[object]))
        expect.soft(leakedMarkers(text, 'owner'), name).toEqual([])
      }
    isChanged = true
  },
)

/** A token allows only its scopes, whatever its owner's role. */
describe('permission matrix of scopes', () => {
  /** Creates a scoped token for the owner, or for an admin if the owner may not call the route. */
  const scoped = (name: RouteName, scopes: readonly string[]) => (here: Scene) => {
    const row = expected[name]
    const mayOwner = (typeof row === 'string' ? row : row.own).split(/ +/)[callers.indexOf('owner')] === '+'
    return here.served.world.apiToken(mayOwner ? 'ana' : 'admin', { id: 'tok-scoped', scopes })
  }
  const guarded = (Object.keys(routes) as RouteName[]).filter((name) => {
    const { access } = routes[name]
    // No user's token can call the routes of a session's own workspace, or that of a sweep's sampler.
    return (
      name !== 'sweeps.sample' && !['public', 'join token', 'self:read', 'workspace:sync'].includes(access)
    )
  })

  it.each(guarded)('allows %s only for a token with the required scopes', async (name) => {
    const { access } = routes[name]
    const needed: readonly string[] = [access, ...(alsoNeeded[name] ?? [])]
    const rest = actions.filter((action) => !needed.includes(action))
    const cells = [
      await callRoute(name, 'own', scoped(name, needed)),
      await callRoute(name, 'own', scoped(name, rest)),
    ].map(({ cell }) => cell)
    expect(cells, `with a token for ${needed.join(' and ')} alone, and with one for all but that`).toEqual([
      '+',
      '403',
    ])
  })
})

/** Returns the experiments that a response mentions. */
const experimentsIn = (text: string): string =>
  objects.filter((object) => text.includes(`"id":"${idOf(object)}"`)).join(' ')

describe('permission matrix of lists', () => {
  const users = callers.slice(2, 8)

  it.each(['experiments.list', 'events.list', 'quotas.list'] as const)(
    'returns only the items that the caller may read from %s',
    async (name) => {
      const found: Record<string, string> = {}
      for (const caller of users) {
        const { text } = await callRoute(name, 'own', ({ tokens }) => tokens[caller])
        found[caller] =
          name === 'quotas.list'
            ? ['user:ana', 'team:nlp'].filter((one) => text.includes(one)).join(' ')
            : experimentsIn(text)
      }
      expect(found).toEqual(expectedLists[name])
    },
  )

  it("the API's event stream includes only the experiments that the caller may read", async () => {
    const here = await unchanged()
    const found: Record<string, string> = {}
    for (const caller of users) {
      const response = await here.served.fetch('/api/v2/watch?kinds=experiment,event,node,usage', {
        headers: { authorization: `Bearer ${here.tokens[caller]}` },
      })
      let text = ''
      const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
      // Every user sees the last experiment, so it marks the end. The node update lists the tasks on its GPUs.
      for (const object of objects) {
        const id = idOf(object)
        here.served.world.log.propose(
          { type: 'workload.edit', id, patch: { description: `for ${caller}` } },
          { kind: 'system' },
        )
      }
      here.served.world.report('node-1', { gpuIds })
      while (reader && !(text.includes(`"id":"${idOf('shared')}"`) && text.includes('"gpus_held":[{')))
        text += (await reader.read()).value ?? ''
      await reader?.cancel()
      expect(leakedMarkers(text, caller), `leaked to: ${caller}`).toEqual([])
      found[caller] = experimentsIn(text)
    }
    isChanged = true
    expect(found).toEqual(expectedLists['watch'])
  })
})
