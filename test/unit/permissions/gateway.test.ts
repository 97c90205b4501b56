import { type IncomingMessage, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { admin } from '../../../agent/api/testing/world.ts'
import { openAiRoutes } from '../../../agent/gateway/gateway.ts'
import { Rig } from '../../../agent/gateway/testing/rig.ts'
import type { SessionRow } from '../../../agent/kinds/notebook/state.ts'
import { portForwardProtocol } from '../../../contract/api/port-forward.ts'
import { callers, openScene, sessionLogin } from './users.ts'

/** The columns are those of expected.ts, and then the owner's API key. A third word is the `model` in the body. */
// prettier-ignore
const expected = {
  'POST /endpoints/ana/own/predict':           '401 401 404 404 404 +   404 +   403 403 +',
  'POST /endpoints/ana/team/predict':          '401 401 +   404 +   +   +   +   403 403 +',
  'POST /endpoints/otto/other/predict':        '401 401 404 +   404 404 404 +   403 403 404',
  'POST /endpoints/otto/shared/predict':       '401 401 +   +   +   +   +   +   403 403 +',
  'WEBSOCKET /endpoints/ana/own/':             '401 401 404 404 404 +   404 +   403 403 +',
  'GET /v1/models':                            '401 401 +   +   +   +   +   +   403 403 +',
  'GET /v1/models/ana/own':                    '401 401 404 404 404 +   404 +   403 403 +',
  'POST /v1/chat/completions ana/own':         '401 401 404 404 404 +   404 +   403 403 +',
  'POST /v1/chat/completions ana/team':        '401 401 +   404 +   +   +   +   403 403 +',
  'POST /v1/chat/completions otto/other':      '401 401 404 +   404 404 404 +   403 403 404',
  'POST /v1/chat/completions otto/shared':     '401 401 +   +   +   +   +   +   403 403 +',
  'LINK /sessions/ses-lab/':                   '401 401 403 403 403 +   403 403 403 401 403',
  'GET /sessions/ses-lab/':                    '401 401 403 403 403 +   403 403 403 401 403',
  'WEBSOCKET /sessions/ses-lab/':              '401 401 403 403 403 +   403 403 403 401 403',
  'LINK /sessions/ses-with-mia/':              '401 401 403 403 +   +   403 +   403 401 403',
  'GET /sessions/ses-with-mia/':               '401 401 403 403 +   +   403 +   403 401 403',
  'LINK /sessions/ses-tensorboard/':           '401 401 403 403 403 +   403 403 403 401 403',
  'GET /sessions/ses-tensorboard/':            '401 401 403 403 403 +   403 403 403 401 403',
  'TCP /tasks/exp-own-worker-1/ports/PORT':    '401 401 404 404 404 +   404 +   404 403 404',
  'TCP /tasks/exp-team-worker-1/ports/PORT':   '401 401 403 404 403 +   +   +   404 404 404',
  'TCP /tasks/exp-other-worker-1/ports/PORT':  '401 401 404 +   404 404 404 +   404 404 404',
  'TCP /tasks/exp-shared-worker-1/ports/PORT': '401 401 403 +   403 403 403 +   404 404 404',
  'TCP /tasks/ses-lab-lab-0/ports/session':    '401 401 404 404 404 +   404 +   404 404 404',
  'GET /api/v2/nodes':                         '404 404 404 404 404 404 404 404 404 404 404',
}

/** Adds endpoints and sessions to the scene. HTTP servers stand in for their tasks. */
async function open(asSession = false) {
  const { served, tokens } = await openScene()
  onTestFinished(() => served.close())
  const { world } = served
  const { log } = world
  const key = world.apiToken('ana', { scopes: ['endpoint:call'] })
  world.addSession('ana', 'with-mia', true)
  const shares = [{ with: 'user:mia', level: 'write' as const }]
  log.propose(
    { type: 'workload.share', id: 'ses-with-mia', sharing: { visibility: 'private', shares } },
    admin,
  )
  const spec = { ...(log.state.workloads.get('ses-lab') as SessionRow).spec, name: 'tensorboard' }
  log.propose(
    { type: 'session.create', id: 'ses-tensorboard', owner: 'ana', spec, shared: false, tensorboard: [] },
    admin,
  )
  for (const name of ['lab', 'with-mia', 'tensorboard']) world.run(`ses-${name}`)
  log.propose({ type: 'environment.settings', settings: { session_url: 'https://*.nb.lab' } }, admin)
  const login = asSession ? sessionLogin(served) : ''
  const rig = await Rig.start(world)
  rig.endpoint('ana/own')
  rig.endpoint('ana/team', { team: 'bio', visibility: 'team' })
  rig.endpoint('otto/other', { team: 'nlp', visibility: 'team' })
  rig.endpoint('otto/shared', { visibility: 'everyone' })
  for (const id of ['ana/team', 'otto/other', 'otto/shared']) await rig.replica(id)
  const { port } = (await rig.replica('ana/own')).server.address() as AddressInfo
  rig.change(({ tasks }) => ({
    tasks: tasks.map((task) => ({ ...task, server: { port, ready: true, since: '' } })),
  }))
  return { rig, port, login, tokens: [...callers.map((caller) => tokens[caller] ?? ''), key] }
}

/** Sends a row's request. For a session, it uses the link or cookie that the caller would have from earlier access. */
async function send({ world, listener, port }: Rig, row: string, token: string): Promise<IncomingMessage> {
  const [verb = '', target = '', model] = row.split(' ')
  const upgrade = { TCP: portForwardProtocol, WEBSOCKET: 'websocket' }[verb]
  const headers: Record<string, string> = upgrade ? { connection: 'upgrade', upgrade } : {}
  const session = world.log.state.workloads.get(target.split('/')[2] ?? '') as SessionRow | undefined
  let path = target
  if (session) {
    const { host, origin, pathname } = new URL(await listener.sessions.link(session, '', token, ''))
    const pass = await world.deps().seal(token, `login:session:${session.id}`)
    Object.assign(headers, { host, origin, cookie: `submarine_session=${encodeURIComponent(pass)}` })
    if (verb === 'LINK') path = pathname
  } else if (token) headers['authorization'] = `Bearer ${token}`
  const options = {
    host: '127.0.0.1',
    port,
    path,
    headers,
    method: verb === 'POST' ? verb : 'GET',
    agent: false,
  }
  return new Promise((resolve, reject) => {
    request(options, resolve)
      .on('upgrade', resolve)
      .on('error', reject)
      .end(model && JSON.stringify({ model }))
  })
}

it('every serving gateway route allows or denies each kind of caller as specified', async () => {
  const { rig, port, tokens } = await open()
  for (const [row, statuses] of Object.entries(expected)) {
    const cells: string[] = []
    for (const token of tokens) {
      const { statusCode = 500, socket } = await send(rig, row.replace('PORT', String(port)), token)
      socket.destroy()
      cells.push(statusCode < 300 ? '+  ' : String(statusCode))
    }
    expect.soft(cells.join(' ').trimEnd(), row).toBe(statuses)
  }
})

it("denies a session's login every serving gateway route", async () => {
  const { rig, port, login } = await open(true)
  for (const row of Object.keys(expected)) {
    const { statusCode, socket } = await send(rig, row.replace('PORT', String(port)), login)
    socket.destroy()
    expect.soft(statusCode, row).toBe(/exp-other|api.v2/.test(row) ? 404 : 403)
  }
})

it('the permission tests cover every OpenAI-compatible route', () => {
  for (const route of Object.values(openAiRoutes))
    expect(Object.keys(expected)).toContainEqual(expect.stringMatching(route))
})
