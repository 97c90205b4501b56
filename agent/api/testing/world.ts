import { rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { Readable } from 'node:stream'
import { stateLevel } from '../../daemon/version.ts'
import { features } from '../../compose/features.ts'
import { entriesOf, manifestOf } from '../../store/testing/trees.ts'
import {
  type Actor,
  type ExperimentSpec,
  type Inventory,
  type JoinReply,
  type LossPolicy,
  ProblemError,
  type UserRole,
  type Resources,
  type Sharing,
  type TeamRole,
} from '../../../contract/index.ts'
import { CaRotation } from '../../pki/ca-rotation.ts'
import { createCa, type Pair } from '../../pki/crypto/ca.ts'
import { KeyRing } from '../../pki/crypto/key-ring.ts'
import { newClusterKey, newToken, open, seal, sha256Of } from '../../pki/crypto/seal.ts'
import { caKeyContext } from '../../state/nodes/sealed.ts'
import type { StoredOutput } from '../../state/state.ts'
import { trackingInMemory } from '../../tracking/testing/memory.ts'
import type { ServiceDeps } from '../context.ts'
import { type ClusterDouble, LogDouble } from './cluster-double.ts'
import { layerOf, savedArchive } from './image-archives.ts'
import { releaseKey } from './releases.ts'
import { BlobsDouble, SpaceDouble, StreamsDouble } from './store-double.ts'
import { PathResolver } from '../../node/host/mounts/resolver.ts'
import { HostModels } from '../data/host-models.ts'
import { Sandboxes } from '../data/sandboxes.ts'
import { ReplicationStatus } from '../../store/upkeep/replication-status.ts'
import { OutputStorage } from '../../store/output-storage.ts'
import { sessionTokenPrefix } from '../../../contract/api/session-login.ts'

export const GiB = 1024 ** 3
export const admin: Actor = { kind: 'user', name: 'admin', role: 'admin' }
export const password = 'correct horse'
const system: Actor = { kind: 'system' }

let ca: Promise<Pair> | undefined
/** Key generation is slow, so all tests of a file share one CA. */
const caOnce = () => (ca ??= createCa('lab'))

const inventory: Inventory = {
  hostname: 'host',
  os: 'Debian 13',
  kernel: '6.12',
  arch: 'x64',
  cpu: { model: 'cpu', cores: 8 },
  memory: 16 * GiB,
  disk: { path: '/', total: 500 * GiB, free: 400 * GiB },
  gpus: [],
  docker: null,
  runtimes: ['docker'],
  default_image: 'base',
  agent_version: '0',
  node_version: '24',
  state_level: stateLevel,
  self_upgrade: true,
}

export interface Report extends Partial<Inventory> {
  readonly allocatable?: Partial<Resources>
  readonly gpuIds?: readonly string[]
}

/** A cluster of test doubles with an admin user, for service and HTTP tests. */
export class World {
  readonly partialUploadDirectory = path.join(os.tmpdir(), `uploads-${crypto.randomUUID()}`)
  readonly uploadDirectory = path.join(os.tmpdir(), `image-uploads-${crypto.randomUUID()}`)
  readonly log = new LogDouble()
  readonly blobs: BlobsDouble
  readonly streams = new StreamsDouble()
  readonly space = new SpaceDouble()
  readonly key = newClusterKey()
  /** The wall clock for logins, in ms. */
  now = Date.parse('2026-03-01T08:00:00.000Z')
  readonly agents: ClusterDouble[]

  private constructor(nodes: number) {
    this.agents = Array.from({ length: nodes }, (_, at) => this.log.agent(`node-${at + 1}`))
    this.blobs = new BlobsDouble(nodes > 1 ? ['node-1', 'node-2'] : ['node-1'])
    this.streams.copies = Math.min(nodes, 2)
  }

  static async create(nodes = 3): Promise<World> {
    const world = new World(nodes)
    const ca = await caOnce()
    world.log.propose(
      {
        type: 'cluster.create',
        id: 'c-1',
        name: 'lab',
        ca: ca.cert,
        sealed_ca_key: seal(world.key, ca.key, caKeyContext('c-1')),
        admin: { name: 'admin', password_hash: password },
        node: { name: 'host-1', address: '10.0.0.1:7460' },
      },
      system,
    )
    for (let at = 2; at <= nodes; at++) world.join(`host-${at}`, `10.0.0.${at}:7460`)
    for (let at = 1; at <= nodes; at++) world.report(`node-${at}`)
    return world
  }

  get cluster(): ClusterDouble {
    return this.agents[0] as ClusterDouble
  }

  deps(agent = this.cluster, more: Partial<ServiceDeps> = {}): ServiceDeps {
    const tracking = more.tracking ?? trackingInMemory(agent)
    return {
      features,
      cluster: agent,
      blobs: this.blobs,
      streams: this.streams,
      tracking,
      replication: new ReplicationStatus(agent, tracking),
      scrubber: { verify: () => Readable.from([]) },
      space: this.space,
      submitters: { validate: async () => undefined, check: async () => [], sweep: async () => undefined },
      hostModels: new HostModels(agent, new PathResolver()),
      sandboxes: new Sandboxes(agent, undefined, async (sealed, context) => open(this.key, sealed, context)),
      outputStorage: new OutputStorage(agent, async (sealed, context) => open(this.key, sealed, context)),
      // This double stores passwords without hashing them.
      verifyPassword: async (given, hashed) => given === hashed,
      hashPassword: async (given) => given,
      seal: async (text, context) => seal(this.key, text, context),
      open: async (sealed, context) => open(this.key, sealed, context),
      backups: {
        make: async () => Readable.from([Buffer.from('a backup')]),
        file: async () => Readable.from([Buffer.from('a file')]),
      },
      admit: async ({ name }): Promise<JoinReply> => ({
        cluster: { id: 'c-1', name: 'lab' },
        member: 9,
        node: name,
        certificate: 'PEM',
        ca: 'PEM',
        peers: [],
      }),
      rotateKey: async () => undefined,
      promote: async () => undefined,
      authority: new CaRotation({
        cluster: agent,
        keys: new KeyRing(
          [this.key],
          () => undefined,
          async () => undefined,
        ),
      }),
      certificate: () => 'PEM',
      families: () => [],
      traffic: {
        flushAll: async () => undefined,
        stats: async () => ({ in_flight: 0, step_seconds: 10, points: [], missing_nodes: [] }),
      },
      releaseKey: async () => releaseKey,
      ownPackage: { version: '1.0.0', platform: 'linux-x64', pack: async () => Readable.from(['own files']) },
      load: async () => ({ every_seconds: 60, points: [] }),
      agentLog: () => ({ lines: [], next: '' }),
      host: {
        bind: '127.0.0.1',
        engine: null,
        disks: () => [{ path: '/data', free: 2, floor: 1 }],
        paths: { resolve: async () => [] },
        logLines: () => [],
      },
      runIn: () => Promise.reject(new ProblemError('unsupported', 'nothing runs in a double')),
      hasTerminal: async () => false,
      openBaseImage: async () => ({
        language: 'node',
        archive: Readable.from([savedArchive([{ layers: [layerOf('node')] }])]),
      }),
      partialUploadDirectory: this.partialUploadDirectory,
      uploadDirectory: this.uploadDirectory,
      version: '0.1.0',
      demo: false,
      now: () => this.now,
      ...more,
    }
  }

  /** Lets every node answer the check of whether it responds. */
  answerPings(): void {
    for (const agent of this.agents) void new ReplicationStatus(agent, undefined)
  }

  join(name: string, address: string): void {
    const { sha256 } = newToken()
    const expires_at = '2030-01-01T00:00:00.000Z'
    this.log.propose({ type: 'joinToken.create', sha256, expires_at }, system)
    this.log.propose({ type: 'node.join', token_sha256: sha256, name, address }, system)
  }

  report(node: string, { allocatable, gpuIds = [], ...found }: Report = {}): void {
    const address = this.log.state.nodes.get(node)?.address ?? ''
    const all = { cpu: 8, memory: 16 * GiB, gpu: gpuIds.length, disk: 100 * GiB, ...allocatable }
    this.log.propose(
      {
        type: 'node.report',
        node,
        address,
        inventory: { ...inventory, ...found },
        allocatable: all,
        gpus: gpuIds,
      },
      { kind: 'node', node },
    )
  }

  /** Returns a login token for `user`. */
  logIn(user = 'admin'): string {
    const { token, sha256 } = newToken()
    const expires_at = new Date(this.now + 3600_000).toISOString()
    this.log.propose({ type: 'token.create', sha256, user, expires_at }, system)
    return token
  }

  /** Adds a user whose password is the user name. */
  addUser(name: string, role: UserRole = 'member'): void {
    this.log.propose({ type: 'user.create', name, role, password_hash: name }, admin)
  }

  addTeam(name: string, members: Readonly<Record<string, TeamRole>> = {}): void {
    this.log.propose({ type: 'team.put', name, change: {} }, admin)
    for (const [user, role] of Object.entries(members))
      this.log.propose({ type: 'team.member', team: name, user, role }, admin)
  }

  apiToken(user: string, more: { id?: string; scopes?: readonly string[]; hours?: number } = {}): string {
    const { token, sha256 } = newToken()
    const { id = 'tok', scopes = ['*'], hours = 1 } = more
    const expires_at = new Date(this.now + hours * 3600_000).toISOString()
    this.log.propose(
      { type: 'token.create', kind: 'api', sha256, user, expires_at, id, scopes, name: id },
      system,
    )
    return token
  }

  submit(
    id: string,
    more: {
      name?: string
      replicas?: number
      owner?: string
      team?: string
      sharing?: Sharing
      gpu?: number
      loss_policy?: LossPolicy
      upload?: string
    } = {},
  ): string[] {
    const { name = id, replicas = 1, owner = 'admin', team, sharing, gpu = 0, loss_policy } = more
    const resources = { cpu: 1, memory: GiB, gpu, disk: 0 }
    const roles = { worker: { replicas, resources, command: ['true'], env: {} } }
    const spec: ExperimentSpec = {
      name,
      type: 'script',
      tags: [],
      roles,
      ...(team ? { team } : {}),
      ...(loss_policy ? { loss_policy } : {}),
      ...(more.upload ? { code: { upload: more.upload } } : {}),
    }
    this.log.propose({ type: 'workload.create', kind: 'experiment', id, spec, owner }, admin)
    if (sharing) this.log.propose({ type: 'workload.share', id, sharing }, admin)
    return [...(this.log.state.workloads.get(id)?.tasks ?? [])]
  }

  /** Adds a pending session without kernels. */
  addSession(owner: string, name: string, shared = false): void {
    const lab = {
      replicas: 1,
      resources: { cpu: 1, memory: GiB, gpu: 0, disk: 0 },
      command: ['true'],
      env: {},
    }
    const spec: ExperimentSpec = { name, type: 'script', tags: [], roles: { lab } }
    this.log.propose({ type: 'session.create', id: `ses-${name}`, owner, spec, shared }, system)
  }

  /** Starts the experiment's tasks on `node` with the first free GPUs. Returns a bearer token for each task. */
  run(id: string, node = 'node-1', prefix = ''): string[] {
    const tasks = this.log.state.workloads.get(id)?.tasks ?? []
    const attempt = (task: string) => (this.log.state.tasks.get(task)?.attempt ?? 0) + 1
    const runtime = 'docker'
    const allocated = new Set(
      [...this.log.state.tasks.values()].flatMap((row) => (row.node === node ? row.gpus : [])),
    )
    const free = (this.log.state.nodes.get(node)?.gpus ?? []).filter((uuid) => !allocated.has(uuid))
    const placements = tasks.map((task) => {
      const gpus = free.splice(0, this.log.state.tasks.get(task)?.resources.gpu ?? 0)
      return { task, attempt: attempt(task), node, runtime, gpus } as const
    })
    this.log.propose({ type: 'workload.place', id, placements }, system)
    return placements.map((placement) => {
      const token = prefix + newToken().token
      const sha256 = sha256Of(token)
      const { task } = placement
      const report = { type: 'task.report', task, attempt: placement.attempt, node } as const
      const started_at = '2026-03-01T08:30:00.000Z'
      this.log.propose(
        { ...report, state: 'Running', token_sha256: sha256, started_at },
        { kind: 'node', node },
      )
      return token
    })
  }

  /** Starts a session's next attempt, as `run` does. Returns the tokens of its login and of its task. */
  runSession(id: string): { login: string; task: string } {
    const [token = ''] = this.run(id, 'node-1', 'task-')
    const login = sessionTokenPrefix + newToken().token
    const [task = ''] = this.log.state.workloads.get(id)?.tasks ?? []
    const { attempt = 0 } = this.log.state.tasks.get(task) ?? {}
    const digests = { token_sha256: sha256Of(token), login_sha256: sha256Of(login) }
    const node = 'node-1'
    this.log.propose(
      { type: 'task.report', task, attempt, node, state: 'Running', ...digests },
      { kind: 'node', node },
    )
    return { login, task: token }
  }

  finish(
    task: string,
    outputs: {
      state?: 'Stopped'
      log?: StoredOutput
      log_truncated?: true
      metrics?: StoredOutput
      artifacts?: StoredOutput
      finished_at?: string
    } = {},
  ): void {
    const { attempt = 0, node } = this.log.state.tasks.get(task) ?? {}
    this.log.propose(
      {
        type: 'task.report',
        task,
        attempt,
        node: node ?? '',
        state: 'Succeeded',
        exit_code: 0,
        finished_at: '2026-03-01T09:30:00.000Z',
        ...outputs,
      },
      { kind: 'node', node: node ?? '' },
    )
  }

  /** Stores files in the blob double, and returns the output as a node would report it. */
  keep(files: Record<string, string>): StoredOutput {
    const lines = entriesOf(files, 'output/', (content) => this.blobs.add(content))
    const manifest = this.blobs.add(manifestOf(lines))
    const bytes = lines.reduce((sum, line) => sum + line.bytes, 0)
    return { files: Object.keys(files).length, bytes, sha256: manifest.sha256, holders: ['node-1', 'node-2'] }
  }

  /** Registers a code tree, by default of no user, and returns its digest. */
  uploadTree(files: Record<string, string>, by?: string): string {
    const manifest = this.blobs.add(manifestOf(entriesOf(files, '', (content) => this.blobs.add(content))))
    const tree = { bytes: 0, blobs: [] }
    this.log.propose(
      { type: 'blob.create', ...manifest, holders: ['node-1', 'node-2'], tree, ...(by && { by }) },
      { kind: 'system' },
    )
    return manifest.sha256
  }

  async close(): Promise<void> {
    await this.log.close()
    await rm(this.partialUploadDirectory, { recursive: true, force: true })
    await rm(this.uploadDirectory, { recursive: true, force: true })
  }
}
