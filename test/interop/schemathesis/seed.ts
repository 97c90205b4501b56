import { hash, randomUUID } from 'node:crypto'
import { layerOf, savedArchive } from '../../../agent/api/testing/image-archives.ts'
import { parseJoinToken } from '../../../agent/pki/join-token.ts'
import { stateLevel } from '../../../agent/daemon/version.ts'
import { exampleParams } from '../../../agent/kinds/testing/examples.ts'
import { createKeyAndRequest } from '../../../agent/pki/crypto/ca.ts'
import { entriesOf, manifestOf } from '../../../agent/store/testing/trees.ts'
import { type Client, gitDiffPath } from '../../../contract/index.ts'
import { kinds } from '../../../contract/kinds/index.ts'
import { deployment } from '../../chaos/endpoints.ts'
import { eventually, type Lab, password } from '../../cluster/lab.ts'
import { client as oidcClient } from '../../setup/issuer.ts'
import { addMlflowObjects, compatClient } from '../../unit/permissions/compat-calls.ts'

export type Seeded = Awaited<ReturnType<typeof seed>>

/** The servers on this machine that the agent may contact. `sink` accepts every request. */
interface Servers {
  readonly sink: string
  readonly issuer: string
}

const resources = 'cpu=0.1, memory=64Mi'
export const imageArchive = (name: string) => savedArchive([{ layers: [layerOf(name)], names: [name] }])

/**
 * Creates objects, and returns the values that refer to them. Those named `study` stay for the fuzzer, and the examples
 * delete those named `spare`.
 */
export async function seed(lab: Lab, servers: Servers) {
  const client = lab.client()
  const send = compatClient(lab.agents[0]?.url ?? '', lab.token)
  const experiments = await addWorkloads(lab)
  const mlflow = { ...(await addMlflowObjects(send)), name: 'study', experiment_name: 'study' }
  await send('POST mlflow/registered-models/alias', mlflow)
  const bodies = await resourceBodies(lab, servers)
  for (const [plural, body] of Object.entries(bodies)) {
    const { status, text } = await send(`PUT /v2/${plural}/study`, body)
    if (status >= 300) throw new Error(`Cannot create one of the ${plural}: ${text}`)
  }
  const native = {
    ...exampleParams('study'),
    experiment: experiments.study,
    user: 'study',
    team: 'study',
    queue: 'study',
    subject: 'user:study',
    runtime: 'vllm',
    provider: 'study',
    image: 'study:1',
    shell: randomUUID(),
    run: mlflow.run_id,
    version: '1',
    alias: 'best',
    task: 'worker-0',
    path: 'model.onnx',
  }
  const submarine = { id: 'study', name: 'study', modelName: 'study', version: 1, modelVersion: 1 }
  return {
    values: { native, mlflow, submarine: { ...submarine, node: 'host-1' } },
    experiments,
    bodies,
    sink: servers.sink,
    ...(await addAccounts(lab, servers)),
    ...(await addSpares(client, send)),
  }
}

async function addWorkloads(lab: Lab) {
  const client = lab.client()
  const upload = await uploadFiles(client, { [gitDiffPath]: 'diff' })
  const command = 'echo weights | tee $SUBMARINE_OUTPUT/model.onnx'
  const study = await lab.submit({ name: 'study', command, resources, code: { upload } })
  const running = await lab.submit({ name: 'running', command: 'sleep 3600', resources, timeout: '2h' })
  const params = { endpoint: 'chat' }
  await client.call('endpoints.put', { params, body: { ...deployment('{}'), protocol: 'openai' } })
  await lab.ended(study.id)
  await lab.until(running.id, ({ state }) => state === 'Running')
  await eventually(
    'the endpoint is ready',
    async () => (await client.call('endpoints.get', { params })).ready_replicas,
  )
  // No generated command may run on this machine.
  await client.call('nodes.cordon', { params: { node: 'host-1' }, body: {} })
  const steps = [{ name: 'first', command: 'true', resources }]
  const pipeline = await client.call('experiments.create', {
    body: { name: 'pipeline', type: 'pipeline', steps },
  })
  for (const name of ['pending', 'replaced', 'spare', 'spare-v1'])
    await lab.submit({ name, command: 'true', resources })
  for (const experiment of ['pipeline', 'spare'])
    await client.call('experiments.stop', { params: { experiment } })
  await lab.ended(pipeline.id)
  return { study: study.id, running: running.id }
}

/** Returns a valid body for each kind, by its plural. The kinds' own examples name hosts that do not exist. */
async function resourceBodies(lab: Lab, { sink }: Servers): Promise<Record<string, object>> {
  const client = lab.client()
  await client.call('notificationSettings.set', { body: { webhook_hosts: [new URL(sink).host], smtp: null } })
  const notebook = JSON.stringify({ nbformat: 4, nbformat_minor: 5, cells: [], metadata: {} })
  return {
    ...Object.fromEntries(Object.values(kinds).map(({ plural, examples }) => [plural, examples[0]])),
    endpoints: deployment(''),
    notebooks: { content: await uploadBlob(client, notebook) },
    datasets: { upload: await uploadFiles(client, { 'a.csv': 'x,y\n1,2\n' }) },
    storages: { type: 'nfs', url: '/mnt/study' },
    computes: { submitter: 'yarn', settings: { url: sink, webhdfs: sink, user: 'ml' } },
    notifications: { type: 'webhook', url: sink, signing_key: `whsec_${'a'.repeat(32)}` },
  }
}

async function addAccounts(lab: Lab, { issuer }: Servers) {
  const client = lab.client()
  await client.call('users.create', { body: { name: 'study' } })
  await client.call('teams.put', { params: { team: 'study' }, body: {} })
  const settings = { kind: 'oidc', issuer, client_id: oidcClient.id } as const
  const provider = { settings, secret: oidcClient.secret }
  await client.call('identityProviders.put', { params: { provider: 'study' }, body: provider })
  const { handle } = await client.call('login.device', { params: { provider: 'study' } })
  await client.call('users.create', { body: { name: 'guest', password } })
  const logIn = async (user: string) =>
    (await client.call('login.create', { body: { user, password } })).token
  /** These routes end logins, so each gets its own. */
  const tokens: Record<string, string> = {
    '/api/v2/login': await logIn('admin'),
    '/api/v2/me/password': await logIn('guest'),
  }
  return { provider, handle, tokens }
}

/** Creates the disposable objects that get an ID from the agent, or that no example can create. */
async function addSpares(client: Client, send: ReturnType<typeof compatClient>) {
  const { secret } = parseJoinToken((await client.call('joinTokens.create', {})).token)
  const { request } = await createKeyAndRequest()
  const wheels = await uploadFiles(client, { 'wheels/a-1-py3-none-any.whl': 'a' })
  for (const name of ['study:1', 'spare:1']) await client.raw('images.import', {}, imageArchive(name))
  const spares = {
    mlflow: await addMlflowObjects((route, fields) =>
      send(route, { ...(fields as object), name: 'spare-mlflow' }),
    ),
    run: (await client.call('runs.create', { body: {} })).id,
    token: (await client.call('tokens.create', { body: { name: 'spare' } })).id,
    import: (await client.call('mirror.import', { body: { upload: wheels } })).id,
  }
  // No agent runs on this node.
  return {
    spares,
    wheels,
    join: { secret, request, name: 'spare', address: '127.0.0.1:1', state_level: stateLevel },
  }
}

async function uploadBlob(client: Client, content: string): Promise<string> {
  await client.raw('blobs.create', {}, Buffer.from(content))
  return hash('sha256', content)
}

/** Uploads a tree of text files, and returns its digest. */
async function uploadFiles(client: Client, files: Record<string, string>): Promise<string> {
  for (const content of Object.values(files)) await uploadBlob(client, content)
  const blobOf = (content: string) => ({ sha256: hash('sha256', content), bytes: content.length })
  const response = await client.raw('trees.create', {}, Buffer.from(manifestOf(entriesOf(files, '', blobOf))))
  return ((await response.json()) as { sha256: string }).sha256
}
