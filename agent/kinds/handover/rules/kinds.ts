import { resourceName } from '../../../../contract/kinds/define.ts'
import type { KindName } from '../../../../contract/kinds/index.ts'
import { homeVolume, packagesVolumePrefix } from '../../../../contract/kinds/volume.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { mayBeGated, type ModelRow } from '../../../state/resources/models.ts'
import { workloadRefs } from '../../../state/core/references.ts'
import type { ResourceRow, State } from '../../../state/state.ts'
import type { Transaction } from '../../../state/core/transaction.ts'
import { volumeKey, volumeOf, type VolumeRow } from '../../../state/volumes/queries.ts'
import { environmentTable, isForAllUsers } from '../../environment/state.ts'
import type { ResourceMove } from '../commands.ts'
import { endpointNotes, movedEndpoint, whyEndpointStays } from './endpoints.ts'
import { asPlainVolume } from '../../../state/volumes/workspaces.ts'
import { type ProjectRow, withoutJobShares } from '../../../state/tracking/projects.ts'
import { jobSharesOf } from '../../../state/workloads/access.ts'

interface KindHandover {
  /** Returns why a resource cannot move. `state` has the earlier moves of the same handover, and `before` has none. */
  readonly whyStays?: (row: ResourceRow, move: ResourceMove, state: State, before: State) => Message | false
  /** Returns the row to store. `next` already has its new owner, team and sharing. */
  readonly moved?: (tx: Transaction, next: ResourceRow, before: ResourceRow) => ResourceRow
  /** Returns the side effects that the plan shows. */
  readonly notes?: (row: ResourceRow, move: ResourceMove, state: State) => Message[]
}

const credential = { whyStays: () => message('handover.credential') }

/** How each kind is handed over. The compiler reports a kind that is missing. */
export const kindHandovers: Readonly<Record<KindName, KindHandover>> = {
  secret: credential,
  notification: credential,
  compute: { whyStays: () => message('handover.compute') },
  dataset: {},
  // The former owner's later jobs of that name belong to another project.
  project: {
    moved: (_, next, { owner }) =>
      next.owner === owner ? next : withoutJobShares(next as ProjectRow, owner),
    notes(row, move, state) {
      const ending = jobSharesOf(state, row as ProjectRow).filter(
        ({ owner }) => owner === row.owner && owner !== move.owner,
      )
      const names = ending.map((share) => share.with).filter((subject) => subject !== `user:${move.owner}`)
      return names.length ? [message('handover.job_shares', { names })] : []
    },
  },
  storage: {},
  template: {},
  endpoint: { whyStays: whyEndpointStays, moved: movedEndpoint, notes: endpointNotes },
  // The file would otherwise appear in the receiver's workspace of the same name.
  notebook: { moved: (_, next) => ({ ...next, status: { workspace: null, path: null } }) },
  model: {
    whyStays: (row) => mayBeGated(row as ModelRow) && message('handover.gated'),
  },
  environment: {
    whyStays: ({ id }, { owner }, state) =>
      isForAllUsers(state, id) &&
      state.users.get(owner)?.role !== 'admin' &&
      message('handover.for_all_users'),
    moved(tx, next) {
      environmentTable.checkChange?.(tx, next, next)
      return next
    },
  },
  schedule: {
    notes: () => [message('handover.paused')],
    moved: (_, next) => ({
      ...next,
      spec: { ...next.spec, paused: true },
      status: { ...next.status, next_run: null, previous: null, scopes: [] },
    }),
  },
  // Specs mount only their owner's volumes, by bare name. A volume therefore gets a new ID, and keeps its directory.
  volume: {
    whyStays(row, move, state) {
      const name = resourceName(row.id)
      // The key still shows a home volume that was restored under another name.
      const wasHome = volumeKey(row as VolumeRow).replace(/\.\w+$/, '') === `${row.owner}.${homeVolume}`
      if (name === homeVolume || wasHome) return message('handover.home')
      if (name.startsWith(packagesVolumePrefix)) return message('handover.packages')
      if (workloadRefs.has(state.workloads, move.id)) return message('handover.active')
      const { spec, status } = row as VolumeRow
      const gid = status.group?.gid
      if (gid && move.team && state.teams.get(move.team)?.gid !== gid)
        return message('volume.team.other_gid', { gid })
      return (
        !spec.team_writable &&
        move.owner !== row.owner &&
        !!volumeOf(state, `${move.owner}/${name}`) &&
        message('handover.same_name')
      )
    },
    // A team volume keeps the ID that the members' scripts name, and gets no shares for its former owners.
    moved: (_, next, before) =>
      (before as VolumeRow).spec.team_writable
        ? { ...next, aliases: [], sharing: { visibility: next.team ? 'team' : 'private', shares: [] } }
        : asPlainVolume({
            ...next,
            id: `${next.owner}/${resourceName(next.id)}`,
            aliases: [...new Set([...(before.aliases ?? []), before.id])],
            status: { ...next.status, key: volumeKey(before as VolumeRow) },
          }),
  },
}
