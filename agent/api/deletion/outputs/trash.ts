import pMap from 'p-map'
import { type Actor, failedWith, ProblemError } from '../../../../contract/index.ts'
import type { OutputChange, OutputSlot } from '../../../state/deletion/commands.ts'
import { replicaCount } from '../../../state/storage/replication.ts'
import {
  isShown,
  mayStillWrite,
  type TrashedOutputs,
  treeAt,
} from '../../../state/deletion/output-deletion.ts'
import { checkNotExpired } from '../../../state/deletion/retention.ts'
import type { State, StoredOutput, TrashRow } from '../../../state/state.ts'
import { blobsOfTree } from '../../../store/trees/manifest.ts'
import { mergedManifest, TreeTotals } from '../../../store/trees/split.ts'
import { findExperiment } from '../../access/authorize.ts'
import { UserSlots } from '../../access/user-slots.ts'
import type { Writer } from '../../blobs.ts'
import type { ServiceDeps } from '../../context.ts'
import { stateWith } from '../../workloads/archive.ts'
import { proposeLive } from '../../workloads/deletion.ts'
import type { TrashHandler } from '../plan.ts'
import { resourceTrash } from '../resources.ts'
import { holdersOf, storeManifest } from './manifests.ts'

export function outputsTrash(deps: ServiceDeps): TrashHandler {
  const slots = new UserSlots(1, 'restores of outputs in progress on one agent', 32)
  return {
    ...resourceTrash(deps.cluster),
    async restore(actor, entry, { name }) {
      if (name !== undefined)
        throw new ProblemError('invalid_request', 'Outputs can only be restored under their former paths.')
      return slots.run(actor, () => restore(deps, actor, entry as TrashRow<TrashedOutputs>))
    },
  }
}

async function restore(deps: ServiceDeps, actor: Actor, entry: TrashRow<TrashedOutputs>) {
  const { cluster } = deps
  const { workload: id, slots } = entry.content
  await cluster.barrier()
  const { row } = await findExperiment(cluster, actor, 'experiment:delete', id, 'local').catch(
    (error: unknown) => {
      throw failedWith(error, 'not_found') ? deleted(id) : error
    },
  )
  const workloads = new Set([...slots.map(({ workload }) => workload), id])
  const state = await stateWith(cluster, workloads)
  using lease = deps.blobs.lease()
  const writer = { ...deps, lease }
  const merged = await pMap(
    slots,
    (slot, at) => merge(writer, state, slot, entry.trees[at] as StoredOutput),
    {
      concurrency: 4,
    },
  )
  const rows = [...workloads].flatMap((one) => state.workloads.get(one) ?? [])
  await proposeLive(cluster, actor, rows, {
    type: 'workload.restore_outputs',
    id,
    entry: entry.id,
    version: entry.resource_version,
    changes: merged.flat(),
  })
  return { kind: 'outputs', id, name: row.name } as const
}

const deleted = (id: string) =>
  new ProblemError(
    'conflict',
    `Cannot restore these files, because their experiment ${id} has been deleted or handed over.`,
    {
      hint: 'Restore the experiment first. See `submarine trash list`. After a handover, ask an admin.',
    },
  )

async function merge(
  deps: ServiceDeps & Writer,
  state: State,
  slot: OutputSlot,
  removed: StoredOutput,
): Promise<OutputChange[]> {
  const row = state.workloads.get(slot.workload)
  const task = state.tasks.get(slot.task)
  if (!row || !task) throw deleted(slot.workload)
  checkNotExpired(state, row, 'outputs')
  const tree = treeAt(state, slot)
  // An earlier sync is dropped as soon as the outputs have two replicas.
  if (!tree && !isShown(slot)) return []
  if (!tree || mayStillWrite(row, task))
    throw new ProblemError(
      'conflict',
      `Cannot restore these files while ${row.name} is saving its outputs.`,
      {
        hint: 'Try again when it has finished.',
      },
    )
  const source = { ...tree, holders: await commonHolders(deps, tree, removed) }
  const totals = new TreeTotals()
  const to = await storeManifest(deps, source, mergedManifest(deps.blobs, tree, removed, totals), totals)
  return [{ slot, from: { sha256: tree.sha256, holders: tree.holders }, to }]
}

/** Repairs can move the trees apart. The other nodes retain their files until the merged tree has two replicas. */
async function commonHolders(
  deps: ServiceDeps & Writer,
  tree: StoredOutput,
  removed: StoredOutput,
): Promise<string[]> {
  const { blobs, lease, cluster } = deps
  const holders = holdersOf(deps, tree).filter((node) => holdersOf(deps, removed).includes(node))
  if (replicaCount(cluster.state(), { sha256: '', holders })) return holders
  for (const one of [tree, removed])
    await pMap(blobsOfTree(blobs, one), ([blob]) => lease.fetch(blob, one.holders), { concurrency: 2 })
  return [cluster.self.node]
}
