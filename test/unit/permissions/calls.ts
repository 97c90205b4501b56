import { hash } from 'node:crypto'
import { exampleBodies, exampleParams } from '../../../agent/kinds/testing/examples.ts'
import { releaseBundle } from '../../../agent/api/testing/releases.ts'
import type { routes } from '../../../contract/api/routes.ts'
import { archive, directory, idOf, mirrored, type Object, privateRun } from './users.ts'

export type RouteName = keyof typeof routes

export interface Call {
  readonly params?: Readonly<Record<string, string>>
  readonly query?: Readonly<Record<string, string>>
  readonly body?: unknown
  /** A raw body, sent instead of JSON. */
  readonly bytes?: Uint8Array
}

const spec = {
  name: 'x',
  command: 'true',
  environment: { image: 'busybox' },
  resources: 'cpu=1, memory=64Mi',
}

/** A valid request for each route. `object` is the target experiment. */
export const calls: Partial<Record<RouteName, (object: Object) => Call>> = {
  'login.create': () => ({ body: { user: 'ana', password: 'ana' } }),
  'cli.file': () => ({ params: { asset: 'install.sh' } }),
  'cluster.join': () => ({
    body: { secret: 'none', request: 'PEM', name: 'host-9', address: '10.0.0.9:7460' },
  }),
  'backups.start': () => ({
    body: { url: 'nfs://unmounted/backups', passphrase: 'a long enough passphrase' },
  }),
  'backups.file': () => ({ body: { sha256: 'a'.repeat(64), holders: [] } }),
  'cluster.backup': () => ({
    body: {
      key: 'k'.repeat(43),
      kdf: { name: 'argon2id', salt: 's'.repeat(22), memory: 65_536, passes: 3, parallelism: 1 },
    },
  }),
  'nodes.load': () => ({ params: { node: 'node-1' } }),
  'doctor.run': () => ({ body: {} }),
  'doctor.report': () => ({ body: {} }),
  'nodes.log': () => ({ params: { node: 'node-1' } }),
  'nodes.edit': () => ({ body: { labels: { zone: 'a' } } }),
  'nodes.cordon': () => ({ body: { reason: 'new fans' } }),
  'nodes.drain': () => ({ body: {} }),
  'nodes.reboot_notice': () => ({ body: {} }),
  'experiments.create': () => ({ body: spec }),
  'experiments.edit': () => ({ body: { description: 'mine' } }),
  'experiments.extend': () => ({ body: { by: '2h' } }),
  'experiments.log_metrics': (object) => ({
    body: { points: [{ key: 'loss', value: 1, step: 1 }], task: `${idOf(object)}-worker-1` },
  }),
  'experiments.artifact': () => ({ params: { path: 'model.bin' } }),
  'experiments.artifact_batch': () => ({
    body: { task: 'worker-0', files: [{ path: 'model.bin', sha256: hash('sha256', 'weights') }] },
  }),
  'blobs.missing': () => ({ body: { sha256s: [] } }),
  'trees.create': () => ({
    bytes: Buffer.from('{"path":"a","type":"directory","mode":493,"mtime_us":0,"bytes":0}\n'),
  }),
  'blobs.create': () => ({ bytes: Buffer.from('print(1)') }),
  'images.import': () => ({ bytes: archive }),
  'imageUploads.get': () => ({ params: { upload: 'upload-1' } }),
  'imageUploads.write': () => ({ params: { upload: 'upload-1' }, bytes: archive }),
  'imageUploads.import': () => ({ params: { upload: 'upload-2' }, body: { bytes: 1000 } }),
  'images.pull': () => ({ body: { image: 'busybox' } }),
  'images.build': () => ({ body: { name: 'tool', dockerfile: 'FROM scratch' } }),
  'images.push': () => ({ body: { image: 'lab/tool:v1', to: 'registry.example/tool' } }),
  'images.evict': () => ({ body: { image: 'busybox' } }),
  'cluster.set_voters': () => ({ body: { most: 7 } }),
  'imagePolicy.set': () => ({ body: { engine_unused_seconds: null, cluster_unused_seconds: null } }),
  'identityProviders.put': () => ({ body: { settings: directory } }),
  'identityProviders.check': () => ({ body: {} }),
  'login.poll': () => ({ body: { handle: 'none' } }),
  'registries.add': () => ({ body: { host: 'registry.example', user: 'u', password: 'p' } }),
  'mirror.import': () => ({ body: { upload: mirrored.upload } }),
  'mirror.approve': () => ({ params: { import: mirrored.id }, body: { approved: true } }),
  'mirror.delete': () => ({ params: { import: mirrored.id } }),
  'mirror.report': () => ({ body: { misses: [{ type: 'pip', name: 'einops' }] } }),
  'servingRuntimes.put': () => ({ body: {} }),
  'queues.put': () => ({ body: {} }),
  'quotas.put': () => ({ params: { subject: 'user:mia' }, body: {} }),
  'quotas.delete': () => ({ params: { subject: 'user:ana' } }),
  'images.remove': () => ({ params: { image: 'lab/tool:v1' } }),
  'reservations.create': () => ({
    body: {
      name: 'course',
      holders: ['user:ana'],
      nodes: ['host-2'],
      starts_at: '2026-03-02T08:00:00.000Z',
      ends_at: '2026-03-02T18:00:00.000Z',
    },
  }),
  'prices.put': () => ({ body: {} }),
  'users.create': () => ({ body: { name: 'noor' } }),
  'users.edit': () => ({ body: { display_name: 'Ana' } }),
  'me.set_password': () => ({ body: { old: 'wrong', new: 'correct horse battery' } }),
  'teams.put': () => ({ body: { description: 'biologists' } }),
  'teams.set_member': () => ({ params: { user: 'otto' }, body: { role: 'member' } }),
  'teams.remove_member': () => ({ params: { user: 'mia' } }),
  'tokens.create': () => ({ body: { name: 'laptop', scopes: ['token:create'] } }),
  'experiments.share': () => ({ body: { visibility: 'everyone' } }),
  ...Object.fromEntries(Object.entries(exampleBodies).map(([name, body]) => [name, () => ({ body })])),
  'computeDefault.get': () => ({}),
  'computeDefault.set': () => ({ body: { cluster: 'local' } }),
  'environmentDefaults.set_user': () => ({ body: { environment: 'ana/example' } }),
  'environmentDefaults.set_cluster': () => ({ body: { environment: null } }),
  'environmentSettings.set': () => ({ body: {} }),
  'sessions.create': () => ({ body: { environment: { image: 'python:3.12' } } }),
  'publicAccess.update': () => ({ body: { urls: [] } }),
  'sessions.open': () => ({ body: {} }),
  'tensorboards.create': () => ({ body: { experiments: [idOf('own')] } }),
  'workspace.event_file': () => ({ query: { experiment: 'a', task: 'b', path: 'c' } }),
  'workspace.read': () => ({ query: { path: 'a.ipynb' } }),
  'workspace.save': () => ({ query: { path: 'a.ipynb' }, bytes: Buffer.from('{}') }),
  'workspace.move': () => ({ body: { from: 'a.ipynb', to: null } }),
  'experiments.retry': () => ({ body: {} }),
  'sweeps.sample': () => ({ body: {} }),
  'templates.expand': () => ({ body: {} }),
  'workspace.idle': () => ({ body: { stops_in_seconds: 0 } }),
  'models.register': () => ({ body: { from: { experiment: idOf('own') } } }),
  // Naming another hub ends the import before it contacts any.
  'models.import': () => ({ body: { source: 'hf://org/repo', hub: 'https://hub.invalid' } }),
  'models.edit_version': () => ({ body: { stage: 'Staging' } }),
  'models.set_alias': () => ({ body: { version: 1 } }),
  'downloads.create': () => ({ body: { code: { url: 'https://git.lab.example/a.git' } } }),
  'notificationSettings.set': () => ({ body: { webhook_hosts: [], smtp: null } }),
  'outputStorage.set': () => ({ body: { url: null } }),
  'storages.login': () => ({ body: { access_key: 'a', secret_key: 'b' } }),
  'datasets.preview': () => ({ query: { path: 'a.csv' } }),
  'datasets.download': () => ({ query: { path: 'a.csv' } }),
  'runs.search': () => ({ body: {} }),
  'runs.mediaKeys': () => ({ body: { runs: [privateRun] } }),
  'runs.media': () => ({ body: { runs: [privateRun], key: 'samples' } }),
  'runs.series': () => ({ body: { runs: [privateRun], key: 'loss' } }),
  'runs.create': () => ({ body: { project: 'ana/example' } }),
  'runs.edit': () => ({ body: { name: 'renamed' } }),
  'runs.log': () => ({ body: { params: { seed: '1' } } }),
  'runs.download': () => ({ query: { path: 'notes.txt' } }),
  'runs.upload': () => ({ query: { path: 'notes.txt' }, bytes: Buffer.from('new') }),
  'volumes.delete_conflict': () => ({ params: { conflict: '1' } }),
  'endpoints.edit': () => ({ body: { max_replicas: 2 } }),
  'endpoints.rollback': () => ({ body: { revision: 1 } }),
  'volumeStorage.set': () => ({ body: { shared_path: null } }),
  'endpoints.upload': () => ({ query: { path: '/', content_type: 'image/png' }, bytes: Buffer.from('png') }),
  'endpoints.invoke': () => ({ body: { path: '/' } }),
  'shells.open': () => ({ body: {} }),
  'shells.input': () => ({ body: { sequence: 1, data: 'bHM=' } }),
  'bandwidth.set': () => ({ body: { background: '50Mi' } }),
  'retention.set': () => ({ body: { logs: { max_age: '90d' } } }),
  'retention.preview': () => ({ body: { logs: { max_age: '90d' } } }),
  'policy.set': () => ({ body: { root: ['team:bio'] } }),
  'kerberos.set': () => ({ body: { realms: [{ realm: 'LAB.EXAMPLE', kdcs: ['kdc.lab.example'] }] } }),
  'releases.import': () => ({ bytes: releaseBundle() }),
  'releases.file': () => ({ params: { release: '9.0.0', file: 'agent-x64.tar.gz' } }),
  'upgrade.start': () => ({ body: { version: '9.0.0' } }),
  watch: () => ({ query: { kinds: 'experiment,usage' } }),
  'auth.can_i': () => ({ body: { action: 'experiment:read' } }),
}

/** The default values of path parameters. */
export const usual = (object: Object): Readonly<Record<string, string>> => ({
  experiment: idOf(object),
  node: 'host-2',
  image: 'lab/tool:v1',
  host: 'registry.example',
  queue: 'night',
  runtime: 'vllm',
  subject: 'user:ana',
  reservation: 'res-1',
  ...exampleParams('ana/example'),
  version: '1',
  run: privateRun,
  alias: 'champion',
  session: 'ana/lab',
  user: 'ana',
  team: 'bio',
  token: 'tok-narrow',
  task: 'worker-0',
  shell: '0b8f6a9e-2f6c-4c47-8d5a-5f2f0e1c9a11',
  provider: 'lab',
})
