import { expect, it, onTestFinished } from 'vitest'
import { admin } from '../../../agent/api/testing/world.ts'
import { runIdOf } from '../../../agent/compat/wandb/context.ts'
import { rootValue } from '../../../agent/compat/wandb/schema.ts'
import { type Answer, logArtifact, wandbClient } from '../../../agent/compat/wandb/testing/client.ts'
import { marker } from './compat-expected.ts'
import { callers, openScene, sessionLogin } from './users.ts'

type Client = ReturnType<typeof wandbClient>

const columns = [
  ...callers,
  'read-only token',
  'log-only token',
  'team task',
  'reader',
  'session login',
] as const
const mayKnow = ['owner', 'admin', 'task token', 'read-only token', 'reader', 'session login']
const run = runIdOf({ entity: 'ana', project: 'study' }, 'first')

/** `+` for status 200, or the status of the refusal. A user who names another's entity gets their own. */
// prettier-ignore
const may = {
  log:        '401 401 403 +   +   +   +   +   403 +   403 +   +   +   403',
  logOrRead:  '401 401 +   +   +   +   +   +   403 +   +   +   +   +   +',
  read:       '401 401 +   +   +   +   +   +   403 +   +   403 +   +   +',
  ownRun:     '401 401 403 404 404 +   404 404 403 +   403 +   404 404 403',
  write:      '401 401 403 404 404 +   404 +   403 +   403 +   404 403 403',
  download:   '401 401 404 404 404 +   404 +   403 +   +   403 404 +   +',
  // A team's task cannot use the ID of its owner's private run.
  init:       '401 401 403 +   +   +   +   +   403 +   403 +   400 +   403',
  resume:     '401 401 +   +   +   +   +   +   403 +   +   403 400 +   +',
}

const artifactOf = { artifactTypeName: 'data', artifactCollectionName: 'set', digest: 'd', clientID: 'c' }
const inProject = (field: string) => `(name: "study", entityName: "ana") { ${field} }`
const inRun = (field: string, name = 'first') => `project${inProject(`run(name: "${name}") { ${field} }`)}`

/** The reads of `wandb.Api()`, each with a text that exactly the callers in `mayKnow` get. */
const reads: Record<string, [query: string, text: string]> = {
  models: ['models(entityName: "ana") { edges { node { name } } }', 'study'],
  'project runs': [`project${inProject('runs { edges { node { config } } }')}`, marker],
  'project runCount': [
    `project${inProject('runCount(filters: "{\\"name\\":\\"first\\"}") runs { __typename }')}`,
    '"runCount":1',
  ],
  'run by name': [inRun('config'), marker],
  'run by ID': [inRun('notes', run), marker],
  'run history': [inRun('history'), marker],
  'run sampledHistory': [inRun('sampledHistory(specs: ["{}"])'), marker],
  'run events': [inRun('events'), 'system.cpu'],
  'run files': [inRun('files { edges { node { url } } }'), '/downloads/'],
  'run outputArtifacts': [inRun('outputArtifacts { edges { node { description } } }'), marker],
}

// prettier-ignore
const rows: readonly (readonly [name: string, expected: string, send: (client: Client, artifactID: string) => Promise<Answer>])[] = [
  ...Object.entries(reads).map(([name, [fields]]) => [name, may.read, ({ query }: Client) => query(`{ ${fields} }`)] as const),
  ['project details',          may.download,   ({ query }) => query(`{ project${inProject('createdAt user { name }')} }`)],
  ['run stopped',              may.logOrRead,  ({ query }) => query(`{ ${inRun('stopped')} }`)],
  ['viewer',                   may.logOrRead,  ({ query }) => query('{ viewer { id } }')],
  ['serverInfo',               may.logOrRead,  ({ query }) => query('{ serverInfo { cliVersionInfo } }')],
  ['entity',                   may.logOrRead,  ({ query }) => query('{ entity(name: "ana") { name } }')],
  ['clientIDMapping',          may.logOrRead,  ({ query }) => query(`{ clientIDMapping(clientID: "${marker}") { serverID } }`)],
  ['model',                    may.resume,     ({ query }) => query(`{ model${inProject('bucket(name: "first") { config notes }')} }`)],
  ['project',                  may.read,       ({ query }) => query(`{ project${inProject('artifact(name: "net:latest") { description }')} }`)],
  ['artifact',                 may.download,   ({ query }, id) => query(`{ artifact(id: "${id}") { description } }`)],
  ['createRunFiles',           may.ownRun,     ({ mutate, names }) => mutate('createRunFiles', { ...names, files: ['a'] })],
  ['markRunFilesUploaded',     may.log,        ({ mutate }) => mutate('markRunFilesUploaded', {})],
  ['notifyScriptableRunAlert', may.ownRun,     ({ mutate, names }) => mutate('notifyScriptableRunAlert', { ...names, title: 'a', text: 'b' })],
  ['createArtifact',           may.ownRun,     ({ mutate, names }) => mutate('createArtifact', { ...names, ...artifactOf })],
  ['createArtifactManifest',   may.write,      ({ mutate }, artifactID) => mutate('createArtifactManifest', { artifactID })],
  ['createArtifactFiles',      may.write,      ({ mutate }, artifactID) => mutate('createArtifactFiles', { artifactFiles: [{ artifactID, name: 'a' }] })],
  ['commitArtifact',           may.write,      ({ mutate }, artifactID) => mutate('commitArtifact', { artifactID }, 'artifact { description }')],
  ['useArtifact',              may.ownRun,     ({ mutate, names }, artifactID) => mutate('useArtifact', { ...names, artifactID }, 'artifact { description }')],
  ['POST file_stream',         may.write,      ({ log }) => log(['{"_step":0,"loss":1}'])],
  ['PUT uploads',              may.write,      ({ send }) => send('PUT', `uploads/${run}/notes.txt`, 'notes')],
  ['GET artifactsV2',          may.download,   ({ send }, id) => send('GET', `artifactsV2/default/ana/${id}/${'0'.repeat(32)}`)],
  ['upsertBucket',             may.init,       ({ mutate }) => mutate('upsertBucket', { name: 'first', modelName: 'study', entityName: 'ana' }, 'bucket { config notes }')],
]

it('the permission tests cover every field of the wandb API', () => {
  expect(
    rows
      .map(([name]) => name)
      .filter((name) => !name.includes(' '))
      .sort(),
  ).toEqual(Object.keys(rootValue).sort())
})

it.each(columns)(
  'every request of the wandb API enforces the permissions of the caller "%s"',
  async (caller) => {
    const { served, tokens } = await openScene()
    onTestFinished(() => served.close())
    const { world } = served
    world.submit('exp-team-job', { owner: 'ana', team: 'bio' })
    world.addUser('rita')
    const all = {
      ...tokens,
      'read-only token': world.apiToken('ana', { id: 'tok-read', scopes: ['project:read'] }),
      'log-only token': world.apiToken('ana', { id: 'tok-log', scopes: ['project:log'] }),
      'team task': world.run('exp-team-job')[0],
      reader: world.logIn('rita'),
      'session login': caller === 'session login' ? sessionLogin(served) : undefined,
    }
    const owner = wandbClient(served.origin, tokens.owner)
    await owner.init({ notes: marker, config: `{"key":{"value":"${marker}"}}` })
    const artifactID = await logArtifact(owner, marker, { description: marker })
    await owner.log([`{"_step":0,"note":"${marker}"}`], 0, {
      'wandb-events.jsonl': { content: ['{"system.cpu":1}'] },
    })
    await owner.send('PUT', `uploads/${run}/notes.txt`, marker)
    const sharing = {
      visibility: 'private' as const,
      shares: [{ with: 'user:rita', level: 'read' as const }],
    }
    world.log.propose({ type: 'resource.share', kind: 'project', id: 'ana/study', sharing }, admin)
    for (const [name, statuses, send] of rows) {
      const { status, text } = await send(wandbClient(served.origin, all[caller]), artifactID)
      expect
        .soft(status === 200 ? '+' : String(status), `${name}: ${text}`)
        .toBe(statuses.split(/ +/)[columns.indexOf(caller)])
      if (reads[name])
        expect.soft(text.includes(reads[name][1]), `${name}: ${text}`).toBe(mayKnow.includes(caller))
      if (!mayKnow.includes(caller)) expect.soft(text, name).not.toContain(marker)
      else if (caller === 'owner' && ['model', 'project', 'artifact', 'GET artifactsV2'].includes(name))
        expect.soft(text, name).toContain(marker)
    }
  },
)
