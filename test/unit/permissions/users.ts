import { allProjects } from '../../../agent/state/tracking/projects.ts'
import { gitDiffPath } from '../../../contract/index.ts'
import { putExamples } from '../../../agent/kinds/testing/examples.ts'
import { Readable } from 'node:stream'
import type { Usage } from '../../../contract/index.ts'
import { type Served, serve } from '../../../agent/http/testing/served.ts'

import { admin } from '../../../agent/api/testing/world.ts'
import { releaseBundle } from '../../../agent/api/testing/releases.ts'
import { layerOf, savedArchive } from '../../../agent/api/testing/image-archives.ts'
import type { WorkloadRow } from '../../../agent/state/state.ts'
import { LdapSettings } from '../../../contract/cluster/identity.ts'

/** An import of ana that is not approved. It is the same in every scene. */
export const mirrored = { id: '', upload: '' }

/** The callers, in the order of the columns of `expected.ts`. */
export const callers = [
  'anonymous',
  'expired token',
  'viewer',
  'member of another team',
  'member',
  'owner',
  'team admin',
  'admin',
  'token of narrower scope',
  'task token',
] as const
export type Caller = (typeof callers)[number]

/** The target experiments: ana's private one, her team's, another team's, and a public one. */
export const objects = ['own', 'team', 'other', 'shared'] as const
export type Object = (typeof objects)[number]

/** Returns the experiment's ID. A response that contains it reveals that the experiment exists. */
export const idOf = (object: Object): string => `exp-${object}`

export const privateRun = 'run-of-ana'

/** The GPUs of the first node. Each is allocated to a task. */
export const gpuIds = objects.flatMap((object) => [`GPU-${object}-0`, `GPU-${object}-1`])

/** Maps each private ID to the callers who may see it. No response to another caller may contain it. */
export const known: Readonly<Record<string, readonly Caller[]>> = {
  [idOf('own')]: ['owner', 'admin', 'task token'],
  [idOf('team')]: ['viewer', 'member', 'owner', 'team admin', 'admin'],
  [idOf('other')]: ['member of another team', 'admin'],
  'ana/s3': ['owner', 'admin'],
  [privateRun]: ['owner', 'admin', 'task token'],
  'tok-old': ['owner', 'admin'],
  'tok-narrow': ['owner', 'admin', 'token of narrower scope'],
}

export interface Scene {
  readonly served: Served
  /** Each caller's bearer token, if any. */
  readonly tokens: Readonly<Record<Caller, string | undefined>>
  /** A task of each experiment. */
  readonly tasks: Readonly<Record<Object, string>>
}

/**
 * Creates a cluster in which ana (owner), mia (member), tess (team admin) and vic (viewer) are in the team bio, and
 * otto is in nlp. It has one experiment for each entry of `objects`.
 */
export async function openScene(previous?: Scene): Promise<Scene> {
  await previous?.served.reset()
  const served = previous?.served ?? (await serve({ nodes: 2 }))
  const { world } = served
  for (const name of ['ana', 'mia', 'tess', 'otto']) world.addUser(name)
  world.addUser('vic', 'viewer')
  world.addTeam('bio', { ana: 'member', mia: 'member', tess: 'admin', vic: 'viewer' })
  world.addTeam('nlp', { otto: 'member' })
  world.report('node-1', { gpuIds })
  mirrored.upload = world.uploadTree({ 'wheels/a-1-py3-none-any.whl': 'a' }, 'user:ana')
  const ana = { kind: 'user', name: 'ana', role: 'member' } as const
  mirrored.id = (await served.services.mirror.import(ana, { upload: mirrored.upload, requested: [] })).id
  const upload = world.uploadTree({ [gitDiffPath]: 'diff' })
  const submit = (object: Object, more: Parameters<typeof world.submit>[1]) =>
    first(world.submit(idOf(object), { replicas: 2, gpu: 1, upload, ...more }))
  const tasks = {
    own: submit('own', { owner: 'ana' }),
    team: submit('team', { owner: 'ana', team: 'bio' }),
    other: submit('other', { owner: 'otto', team: 'nlp' }),
    shared: submit('shared', { owner: 'otto', sharing: { visibility: 'everyone', shares: [] } }),
  }
  world.log.propose({ type: 'quota.put', subject: 'user:ana', change: {} }, { kind: 'system' })
  world.log.propose({ type: 'quota.put', subject: 'team:nlp', change: {} }, { kind: 'system' })
  world.log.propose({ type: 'runtime.put', name: 'vllm', change: {} }, { kind: 'system' })
  world.log.propose({ type: 'queue.put', name: 'night', change: {} }, { kind: 'system' })
  world.log.propose({ type: 'identityProvider.put', name: 'lab', settings: directory }, { kind: 'system' })
  const backup = { id: 'scheduled', target: { url: 's3://backups' } as never, sealed: null, retain: 7 }
  world.log.propose(
    { type: 'backup.start', ...backup, cron: '0 2 * * *', time_zone: 'UTC' },
    { kind: 'system' },
  )
  await putExamples(served.services, { kind: 'user', name: 'ana', role: 'member' }, 'example')
  world.addSession('ana', 'lab')
  await addRun(served)
  await served.services.registries.add(admin, { host: 'registry.example', insecure: false })
  await served.services.resources('storage').put(admin, 'unmounted', { type: 'nfs', url: '/mnt/unmounted' })
  await served.services.queues.reserve(admin, {
    name: 'res-1',
    holders: ['user:ana'],
    nodes: ['host-2'],
    starts_at: '2026-03-02T08:00:00.000Z',
    ends_at: '2026-03-02T18:00:00.000Z',
    over_running: false,
  })
  await served.services.upgrade.import(admin, Readable.from([releaseBundle()]), {})
  await served.services.images.import(admin, Readable.from([archive]), {})
  // In each experiment, the first task has finished with an output file and the second is running.
  const artifacts = world.keep({ 'model.bin': 'weights' })
  const running = objects.map((object) => world.run(idOf(object))[1])
  for (const task of Object.values(tasks)) world.finish(task, { artifacts })
  await served.services.models.register({ kind: 'user', name: 'ana', role: 'member' }, 'example', {
    from: { experiment: idOf('own') },
    aliases: ['champion'],
  })
  world.log.liveness.set('node-1', { liveness: 'ready', silent_ms: 0, usage: usageOf(gpuIds) })
  const expired = world.apiToken('ana', { id: 'tok-old', hours: -1 })
  return {
    served,
    tasks,
    tokens: {
      anonymous: undefined,
      'expired token': expired,
      viewer: world.logIn('vic'),
      'member of another team': world.logIn('otto'),
      member: world.logIn('mia'),
      owner: world.logIn('ana'),
      'team admin': world.logIn('tess'),
      admin: world.logIn(),
      'token of narrower scope': world.apiToken('ana', { id: 'tok-narrow', scopes: ['node:read'] }),
      'task token': running[0],
    },
  }
}

/** Returns the login of a private session of ana. She becomes an admin, which must not widen it. */
export function sessionLogin({ world }: Served): string {
  const { log } = world
  const known = log.state.workloads.has('ses-login') && sessionLogins.get(world)
  if (known) return known
  world.report('node-1', { gpuIds, allocatable: { cpu: 16 } })
  log.propose({ type: 'user.edit', name: 'ana', change: { role: 'admin' } }, admin)
  world.apiToken('ana', { id: 'tok-starter' })
  const spec = { ...(log.state.workloads.get('ses-lab') as WorkloadRow).spec, name: 'login' }
  const ana = { kind: 'user', name: 'ana', role: 'admin', token: 'tok-starter' } as const
  log.propose({ type: 'session.create', id: 'ses-login', owner: 'ana', spec, shared: false }, ana)
  const { login } = world.runSession('ses-login')
  sessionLogins.set(world, login)
  return login
}
const sessionLogins = new WeakMap<object, string>()

async function addRun({ world, services: { runs, runFiles } }: Served): Promise<void> {
  const caller = runs.writer({ kind: 'user', name: 'ana', role: 'member' })
  for (const project of allProjects(world.log.state)) await runs.start(caller, project, { id: privateRun })
  await runFiles.upload(caller.user, privateRun, 'notes.txt', Readable.from([Buffer.from('notes')]))
}

/** Returns a usage report in which each GPU runs one process of its task. */
function usageOf(gpuIds: readonly string[]): Usage {
  const gpus = gpuIds.map((uuid) => ({
    uuid,
    utilization_percent: 90,
    memory_used: 1,
    temperature_c: 60,
    power_w: 200,
    processes: [
      {
        pid: 7,
        name: 'python',
        memory: 1,
        kind: 'compute' as const,
        blocking: false,
        user: null,
        task: uuid.replace(/^GPU-(\w+)-/, 'exp-$1-worker-'),
      },
    ],
  }))
  const host = { cpu_percent: 1, memory_used: 1, memory_total: 2, disk_free: 1, disk_total: 2, load1: 0 }
  return { at: '2026-03-01T08:00:00.000Z', ...host, gpus, disk_low: false }
}

function first(all: readonly string[]): string {
  const [one] = all
  if (one === undefined) throw new Error('expected one at least')
  return one
}

/** An image as `docker save` writes it. */
export const archive = savedArchive([{ layers: [layerOf('tool')], names: ['lab/tool:v1'] }])
/** The settings of an unreachable LDAP server. */
export const directory = LdapSettings.parse({
  kind: 'ldap',
  urls: ['ldap://127.0.0.1:1'],
  user_base: 'dc=lab',
})
