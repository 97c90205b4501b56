// One valid request for each operation. The permission matrices have most of them, but for other objects.
import { hash } from 'node:crypto'
import { kinds } from '../../../contract/kinds/index.ts'
import { password } from '../../cluster/lab.ts'
import { type Call, calls, type RouteName } from '../../unit/permissions/calls.ts'
import { mlflowRows, submarineRows } from '../../unit/permissions/compat-expected.ts'
import type { Example, Operation } from './operations.ts'
import { imageArchive, type Seeded } from './seed.ts'

type Fields = Readonly<Record<string, unknown>>

/** These operations need the effect of others, or destroy what others need. They run last, in this order. */
export const lastOperations = [
  /^DELETE .*(version|alias|tag|artifacts|members)/,
  /^DELETE (?!.*\/nodes)|\/(delete[\w-]*|stop|import)$/,
  /\/restore$/,
  // A node that has not reported its version disables the newest features.
  /\/cluster\/join$/,
  /^POST .*\/nodes\//,
  // A rotation invalidates the join token.
  /\/cluster\/(key|ca)\//,
  /^DELETE .*\/nodes\//,
]

/** Returns the request that should make an operation succeed. */
export function exampleOf({ id, name }: Operation, seeded: Seeded): Example {
  if (name.includes(' /api/v2/')) {
    const { params, query = {}, ...rest } = { ...calls[id as RouteName]?.('own'), ...nativeCalls(seeded)[id] }
    return { path: { ...seeded.values.native, ...params }, query, ...rest }
  }
  const fields = name.includes(' /mlflow') ? mlflowFields(id, seeded) : submarineFields(id, seeded)
  return { path: fields, query: fields, body: fields }
}

function nativeCalls({ bodies, experiments, spares, values, ...seeded }: Seeded): Record<string, Call> {
  const runs = [values.mlflow.run_id]
  const onSpare = (parameter: string, ...routes: RouteName[]) =>
    Object.fromEntries(routes.map((route) => [route, { params: { [parameter]: 'spare' } }]))
  const ofKinds = Object.values(kinds).flatMap(({ kind, plural }): [string, Call][] => [
    [`${plural}.put`, { params: { [kind]: 'spare' }, body: bodies[plural] }],
    [`${plural}.delete`, { params: { [kind]: 'spare' } }],
  ])
  const host1 = { params: { node: 'host-1' } }
  const pending = { params: { experiment: 'pending' } }
  const running = { params: { experiment: 'running' } }
  const chat = { params: { endpoint: 'chat' } }
  const inDays = (days: number) => new Date(Date.now() + days * 86_400_000).toISOString()
  const upload = imageArchive('uploaded:1')
  const own: Partial<Record<RouteName, Call>> = {
    ...onSpare(
      'node',
      'nodes.cordon',
      'nodes.uncordon',
      'nodes.drain',
      'nodes.reboot_notice',
      'nodes.remove',
    ),
    ...onSpare('node', 'nodes.promote', 'nodes.confirm_down'),
    ...onSpare('queue', 'queues.put', 'queues.delete'),
    ...onSpare('team', 'teams.put', 'teams.delete'),
    ...onSpare('user', 'users.delete'),
    ...onSpare('provider', 'identityProviders.delete'),
    ...onSpare('experiment', 'experiments.delete'),
    'nodes.get': host1,
    'nodes.load': host1,
    'nodes.data_at_risk': host1,
    'nodes.log': host1,
    'nodes.edit': host1,
    'cluster.join': { body: seeded.join },
    'login.create': { body: { user: 'admin', password } },
    'login.poll': { body: { handle: seeded.handle } },
    'me.set_password': { body: { old: password, new: `new ${password}` } },
    'identityProviders.put': { params: { provider: 'spare' }, body: seeded.provider },
    'users.create': { body: { name: 'spare' } },
    'teams.set_member': { params: { user: 'study' } },
    'teams.remove_member': { params: { user: 'study' } },
    'tokens.delete': { params: { token: spares.token } },
    'quotas.put': { params: { subject: 'user:guest' } },
    'quotas.delete': { params: { subject: 'user:guest' } },
    'reservations.create': {
      body: {
        name: 'spare',
        holders: ['user:study'],
        nodes: ['host-1'],
        starts_at: inDays(7),
        ends_at: inDays(8),
        over_running: true,
      },
    },
    'reservations.delete': { params: { reservation: 'spare' } },
    'policy.set': { body: {} },
    'config.set': { params: { setting: 'currency' }, body: { value: 'EUR' } },
    'backups.file': { body: { sha256: seeded.wheels, holders: ['node-1'] } },
    'experiments.create': { body: { name: 'new', command: 'true', resources: 'cpu=0.1, memory=64Mi' } },
    'experiments.extend': running,
    'experiments.log_metrics': {
      ...running,
      body: { task: `${experiments.running}-worker-0`, points: [{ key: 'loss', value: 1, step: 1 }] },
    },
    'experiments.stop': pending,
    'experiments.explanation': pending,
    'experiments.retry': { params: { experiment: 'pipeline' } },
    'experiments.artifact': { params: { path: 'model.onnx' } },
    'experiments.artifact_batch': {
      body: { task: 'worker-0', files: [{ path: 'model.onnx', sha256: hash('sha256', 'weights\n') }] },
    },
    'images.import': { bytes: imageArchive('imported:1') },
    'images.remove': { params: { image: 'spare:1' } },
    'uploads.advance': { params: { upload: 'spare-upload' }, body: { bytes: upload.length } },
    'uploads.write': { params: { upload: 'spare-upload' }, bytes: upload },
    'imageUploads.write': { params: { upload: 'spare-upload' }, bytes: upload },
    'imageUploads.import': { params: { upload: 'spare-upload' }, body: { bytes: upload.length } },
    'registries.remove': { params: { host: 'registry.example' } },
    'mirror.import': { body: { upload: seeded.wheels } },
    'mirror.approve': { params: { import: spares.import } },
    'mirror.delete': { params: { import: spares.import } },
    'runs.create': { body: { project: 'study' } },
    'runs.series': { body: { runs, key: 'loss' } },
    'runs.mediaKeys': { body: { runs } },
    'runs.media': { body: { runs, key: 'samples' } },
    'runs.download': { query: { path: 'page.html' } },
    'runs.purge': { params: { run: spares.run } },
    'models.register': { body: { from: { experiment: experiments.study } } },
    'models.delete_version': { params: { version: '2' } },
    'models.set_alias': { params: { alias: 'spare' } },
    'models.delete_alias': { params: { alias: 'spare' } },
    'endpoints.invoke': chat,
    'endpoints.upload': chat,
    'environmentDefaults.set_user': { body: { environment: null } },
    'notificationSettings.set': { body: { webhook_hosts: [new URL(seeded.sink).host], smtp: null } },
    'tensorboards.create': { body: { experiments: [experiments.study] } },
  }
  return { ...Object.fromEntries(ofKinds), ...own }
}

function mlflowFields(route: string, { values, spares }: Seeded): Fields {
  const isDestructive = /(delete|restore|experiments\/update)$|^DELETE.*(model_id|artifacts\/\*)$/.test(route)
  const own: Record<string, Fields> = {
    'POST mlflow/registered-models/create': { name: 'other' },
    'POST mlflow/registered-models/rename': { name: 'other' },
    'DELETE mlflow/registered-models/delete': { name: 'new' },
    'POST mlflow/logged-models/search': { experiment_ids: [], order_by: [], datasets: [] },
    'DELETE mlflow/logged-models/:model_id/tags/*': { rest: 'note' },
  }
  return {
    ...(isDestructive ? { ...spares.mlflow, name: 'spare-mlflow' } : values.mlflow),
    rest: 'page.html',
    ...mlflowRows.find(([one]) => one === route)?.[2],
    ...own[route],
  }
}

/** Returns the fields for a route of the Apache Submarine API, or for its login or the gateway, which are in no table. */
function submarineFields(route: string, { experiments }: Seeded): Fields {
  const row = submarineRows.find(([one]) => one === route)
  if (!row) return { model: 'chat', rest: 'embeddings', input: 'text', username: 'admin', password }
  const createsOrDeletes = /^POST \/v1\/(environment|template|registered-model)$|^DELETE .*:id$/.test(route)
  const resource = createsOrDeletes ? 'spare-v1' : 'study'
  const objects: Record<string, string> = {
    'ana/env': resource,
    'ana/tpl': resource,
    'ana/net': resource,
    'exp-own': route.startsWith('PATCH') ? 'replaced' : experiments.running,
    'exp-done': createsOrDeletes ? resource : experiments.study,
    'experiment/exp-done/model.onnx': `experiment/${experiments.study}/model.onnx`,
    'worker-1': 'worker-0',
    'cpu=1,memory=1024M': 'cpu=1,memory=64M',
  }
  const fields = JSON.parse(JSON.stringify(row[2] ?? {}), (key, value: unknown) => {
    // The node has no Docker, and the template has no parameters.
    if (key === 'environment' || key === 'params') return {}
    return typeof value === 'string' ? (objects[value] ?? value) : value
  }) as Fields
  return route.startsWith('DELETE /v1/model-version/:') ? { ...fields, version: 3 } : fields
}
