import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import {
  type Actor,
  compareVersions,
  ProblemError,
  type Release,
  type Upgrade,
} from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { levelOf, manifestOf, noWayBack, upgradeOf, waitingOf, wantedOf } from '../../state/nodes/upgrade.ts'
import type { UpgradeCommand } from '../../state/nodes/commands.ts'
import type { ReleaseRow, State } from '../../state/state.ts'
import { nextStep } from '../../upgrade/coordinator.ts'
import { readBundle } from '../../upgrade/bundle.ts'
import { authorize } from '../access/authorize.ts'
import { copiedTogether, limited, tooLarge, type Upload } from '../blobs.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { replicaCount } from '../../state/storage/replication.ts'

export interface ReleaseFileView {
  readonly name: string
  readonly bytes: number
  readonly sha256: string
  open(range?: { readonly start: number; readonly end: number }): Promise<Readable>
}

/** The size and the digest are known only for the archive of an imported release. */
type AgentPackageView = Pick<ReleaseFileView, 'name' | 'open'> & Partial<ReleaseFileView>

export type UpgradeService = ReturnType<typeof createUpgrade>

export function createUpgrade(deps: ServiceDeps) {
  const { cluster, blobs, space, maxUpload = 8 * 1024 ** 3 } = deps
  let importing = false
  const change = async (actor: Actor, command: UpgradeCommand): Promise<Upgrade> => {
    authorize(actor, 'cluster:admin')
    await cluster.barrier()
    await cluster.propose(command, actor)
    return upgradeView(deps)
  }

  return {
    /** Imports a release. Resolves when it is durable on two nodes (one in a single-node cluster). */
    async import(actor: Actor, body: Readable, { bytes = 0 }: Pick<Upload, 'bytes'>): Promise<Release> {
      authorize(actor, 'cluster:admin')
      await cluster.barrier()
      if (bytes > maxUpload) throw tooLarge(maxUpload)
      if (importing) throw new ProblemError('busy', 'Another release import is already in progress.')
      space.check()
      importing = true
      try {
        using lease = blobs.lease()
        const { text, signature, manifest } = await readBundle(
          limited(body, maxUpload),
          lease,
          await deps.releaseKey(),
        )
        const holders = await copiedTogether({ cluster, lease }, manifest.files, text)
        for (const { sha256, bytes } of manifest.files)
          await cluster.propose({ type: 'blob.create', sha256, bytes, holders }, actor)
        const { version: id } = manifest
        await cluster.propose({ type: 'release.import', id, manifest: text, signature, holders }, actor)
        return releaseView(cluster.state(), needRelease(cluster.state(), id))
      } finally {
        importing = false
      }
    },
    async releases(actor: Actor, { consistency }: ReadQuery): Promise<{ items: Release[] }> {
      authorize(actor, 'cluster:read')
      await awaitConsistency(cluster, consistency)
      const state = cluster.state()
      const items = [...state.releases.values()].map((row) => releaseView(state, row))
      return { items: items.toSorted((a, b) => compareVersions(b.version, a.version)) }
    },
    async file(actor: Actor, release: string, name: string): Promise<ReleaseFileView> {
      authorize(actor, 'cluster:read')
      await cluster.barrier()
      const row = needRelease(cluster.state(), release)
      const signed = signedText(row, name)
      if (signed) return signed
      const file = manifestOf(row).files.find((one) => one.name === name)
      if (!file) throw new ProblemError('not_found', `File ${name} not found in release ${release}.`)
      return { ...file, open: async (range) => (await blobs.open(file.sha256, row.holders, range)).body }
    },
    /** Returns this agent's version for a new host: its own files, or for another platform the imported release's archive. */
    async agentPackage(actor: Actor, platform: string): Promise<AgentPackageView> {
      authorize(actor, 'cluster:admin')
      await cluster.barrier()
      const state = cluster.state()
      if (['running', 'paused'].includes(upgradeOf(state)?.state ?? ''))
        throw new ProblemError(
          'conflict',
          'An upgrade is in progress, so the nodes run different versions.',
          {
            hint: 'Finish the upgrade or roll it back first.',
          },
        )
      const { version, platform: own, pack } = deps.ownPackage
      const name = `submarine-agent-${version}-${platform}.tar.gz`
      // An imported release of the same version may trust another key than this agent does.
      if (platform === own) return { name, open: pack }
      const row = state.releases.get(version)
      const file =
        row && manifestOf(row).files.find((one) => one.kind === 'agent' && one.platform === platform)
      if (file)
        return { ...file, open: async (range) => (await blobs.open(file.sha256, row.holders, range)).body }
      throw new ProblemError(
        'not_found',
        `The cluster has no agent for ${platform}: the node that responded runs ${own}.`,
        {
          hint: `Import a release that includes it with \`submarine cluster upgrade import submarine-release-${version}.tar\`, or use --bundle ${name}.`,
        },
      )
    },
    async get(actor: Actor, { consistency }: ReadQuery): Promise<Upgrade> {
      authorize(actor, 'cluster:admin')
      await awaitConsistency(cluster, consistency)
      return upgradeView(deps)
    },
    start: (actor: Actor, { version }: { version: string }) =>
      change(actor, { type: 'upgrade.start', version }),
    pause: (actor: Actor) => change(actor, { type: 'upgrade.pause' }),
    resume: (actor: Actor) => change(actor, { type: 'upgrade.resume' }),
    rollback: (actor: Actor) => change(actor, { type: 'upgrade.rollback' }),
  }
}

/** Returns the manifest or its signature as a file, so that clients can verify their downloads. */
function signedText({ manifest, signature }: ReleaseRow, name: string): ReleaseFileView | undefined {
  const text = { 'manifest.json': manifest, 'manifest.json.sig': signature }[name]
  if (text === undefined) return undefined
  const bytes = Buffer.from(text)
  const sha256 = createHash('sha256').update(bytes).digest('hex')
  const open: ReleaseFileView['open'] = async ({ start, end } = { start: 0, end: bytes.length - 1 }) =>
    Readable.from([bytes.subarray(start, end + 1)])
  return { name, bytes: bytes.length, sha256, open }
}

function needRelease(state: State, version: string): ReleaseRow {
  const row = state.releases.get(version)
  if (row) return row
  throw new ProblemError('not_found', `Release ${version} not found.`, {
    hint: 'Run `submarine cluster upgrade list` to see the imported releases.',
  })
}

function releaseView(state: State, row: ReleaseRow): Release {
  const { version, upgrades_from, state_level, files } = manifestOf(row)
  return {
    version,
    upgrades_from,
    state_level,
    files,
    bytes: files.reduce((sum, { bytes }) => sum + bytes, 0),
    copies: Math.min(
      ...files.map(({ sha256 }) => replicaCount(state, { sha256, ...(state.blobs.get(sha256) ?? row) })),
    ),
    imported_at: row.imported_at,
    imported_by: row.imported_by,
    resource_version: row.resource_version,
  }
}

function upgradeView({ cluster }: ServiceDeps): Upgrade {
  const state = cluster.state()
  const row = upgradeOf(state)
  const waiting = new Set(row && row.state !== 'done' ? waitingOf(state, row).map(({ id }) => id) : [])
  const next = nextStep(cluster)
  const text = row?.message ?? (next && 'wait' in next ? next.wait : null)
  const no_way_back_text = noWayBack(row) ?? null
  return {
    state: row?.state ?? 'none',
    direction: row?.direction ?? 'forward',
    version: row?.version ?? null,
    started_at: row?.started_at ?? null,
    started_by: row?.started_by ?? null,
    turn: row?.turn ?? null,
    message: text && render(text),
    text,
    no_way_back: no_way_back_text && render(no_way_back_text),
    no_way_back_text,
    state_level: levelOf(state),
    nodes: [...state.nodes.values()]
      .toSorted((a, b) => a.member - b.member)
      .map(({ id, name, inventory }) => ({
        node: id,
        name,
        version: inventory?.agent_version ?? null,
        before: row?.from[id] ?? null,
        state:
          !row || wantedOf(row, id) === undefined
            ? null
            : row.turn === id
              ? 'upgrading'
              : waiting.has(id)
                ? 'waiting'
                : 'done',
        by_itself: inventory?.self_upgrade ?? false,
      })),
  }
}
