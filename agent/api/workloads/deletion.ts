// Plans the deletion of experiments, sessions and builds, and handles their entries in the trash.
import type { PlannedObject } from '../../../contract/data/deletion.ts'
import { type Actor, failedWith, invalidField, ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { readFamily, recall } from '../../cluster-interface/recall.ts'
import type { Command, ResultOf } from '../../state/commands.ts'
import { itemsOfTask, itemsOfTrash } from '../../state/storage/replicated-content.ts'
import { workloadVersion } from '../../state/workloads/status.ts'
import { checkDeletable, checkEnded, trashedOutputsOf } from '../../state/deletion/workload-deletion.ts'
import type { Archived, TrashRow, WorkloadRow } from '../../state/state.ts'
import { storedBytesOf } from '../../state/storage/storage-totals.ts'
import { quotaBytesOf, unsavedOf } from '../../state/tasks/unsaved.ts'
import { findExperiment, tasksOf } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { mayForce } from '../deletion/dependants.ts'
import {
  checkDependants,
  type DeletionOptions,
  type PlannedDeletion,
  plannedPurge,
  type ReleasedData,
  type TrashHandler,
} from '../deletion/plan.ts'
import { experimentDependants, flowsReading, withFallbacks } from './dependants.ts'
import { workloadTarget } from '../../state/workloads/access.ts'

/** A purge takes no further entries once it has this many tasks and workloads, so that applying it is quick. */
const rowsPerPurge = 200

const rowsOf = (records: readonly Archived[]) => records.map(({ workload }) => workload)

/** Throws ProblemError `conflict` for an active experiment, a step or trial, and a build that is in use. */
export async function planExperimentDeletion(
  deps: ServiceDeps,
  actor: Actor,
  ref: string,
  options: DeletionOptions,
): Promise<PlannedDeletion> {
  const { force, permanent, ifVersion } = options
  const { cluster } = deps
  const root = await findDeletable(cluster, actor, ref, options)
  const records = await readFamily(cluster, root.id)
  const family = rowsOf(records)
  checkEnded(family)
  // A build is a cache, which is filled again when it is needed.
  const trash = !permanent && !root.build
  const outputs = trashedOutputsOf(cluster.state(), family)
  return {
    objects: [
      ...records.map((record) => plannedWorkload(record, trash ? 'trash' : 'delete')),
      ...(trash ? [] : outputs.map(plannedPurge)),
      ...(await retainedRuns(deps, root, family)),
    ],
    dependants: await withFallbacks(
      cluster,
      actor,
      root,
      await experimentDependants(cluster, actor, root, family),
    ),
    fingerprint: `${root.id} ${root.finished_at}`,
    released: () => releasedBy(records, outputs),
    async apply() {
      const isForced = !!force && mayForce(actor, workloadTarget(cluster.state(), root))
      const plan = {
        trash,
        force: isForced,
        flows: isForced ? await flowsReading(cluster, root, family) : [],
      }
      const command = { type: 'workload.delete', id: root.id, if_version: ifVersion } as const
      const entry = await proposeLive(cluster, actor, family, { ...command, plan })
      return entry ? [entry] : []
    },
  }
}

/** Returns an experiment's ID if it could be deleted once it has ended. Otherwise throws like the deletion. */
export async function checkDeletableAfterStop(cluster: Cluster, actor: Actor, ref: string): Promise<string> {
  await cluster.barrier()
  const root = await findDeletable(cluster, actor, ref, {})
  const family = rowsOf(await readFamily(cluster, root.id))
  checkDependants(await experimentDependants(cluster, actor, root, family), {})
  return root.id
}

async function findDeletable(
  cluster: Cluster,
  actor: Actor,
  ref: string,
  { ifVersion, permanent }: DeletionOptions,
) {
  const { row, state } = await findExperiment(cluster, actor, 'experiment:delete', ref, 'strong')
  const shown = workloadVersion(row, tasksOf(state, row))
  if (ifVersion !== undefined && ifVersion !== shown)
    throw new ProblemError(
      'precondition_failed',
      `Experiment ${row.id} has changed and is now at version ${shown}.`,
    )
  if (permanent && !mayForce(actor, workloadTarget(cluster.state(), row)))
    throw new ProblemError(
      'forbidden',
      `Permission denied: only its owner or an admin can permanently delete ${row.name}.`,
      {
        hint: 'Leave out `--permanent` to move it to the trash.',
      },
    )
  checkDeletable(state, row)
  return row
}

function plannedWorkload({ workload, tasks }: Archived, action: PlannedObject['action']): PlannedObject {
  const { kind, id, name, owner } = workload
  const bytes = tasks.reduce((sum, task) => sum + storedBytesOf(task), 0)
  return { kind, id, name, owner, count: 1, bytes, action }
}

/** Runs belong to their project, and outlive the job that logged them. */
async function retainedRuns(
  { tracking }: ServiceDeps,
  { owner }: WorkloadRow,
  family: readonly WorkloadRow[],
): Promise<PlannedObject[]> {
  const ids = family.map(({ id }) => id)
  // A full disk can block the run database, and deleting must then still work.
  const count = tracking.isUsed ? await tracking.read('countWorkloadRuns', ids).catch(() => 0) : 0
  return count ? [{ kind: 'run', id: null, name: null, owner, count, bytes: 0, action: 'keep' }] : []
}

const releasedBy = (records: readonly Archived[], outputs: readonly TrashRow[] = []): ReleasedData => ({
  items: [
    ...records.flatMap(({ workload, tasks }) => tasks.flatMap((task) => [...itemsOfTask(task, workload)])),
    ...outputs.flatMap(itemsOfTrash),
  ],
  unsaved: records.flatMap(({ workload: { owner }, tasks }) =>
    tasks.flatMap(unsavedOf).map((files) => ({ owner, bytes: files.bytes, quota: quotaBytesOf(files) })),
  ),
  uploads: rowsOf(records).flatMap(({ owner, spec, flow }) =>
    (flow?.uploads ?? [spec.code?.upload]).flatMap((sha256) => (sha256 ? { sha256, owner } : [])),
  ),
})

/** Proposes a command that needs these workloads in memory. The leader can archive them again at any time. */
export async function proposeLive<C extends Command>(
  cluster: Cluster,
  actor: Actor,
  rows: readonly WorkloadRow[],
  command: C,
): Promise<ResultOf<C>> {
  const ids = rows.map(({ id }) => id)
  for (let tries = 1; ; tries++) {
    await recall(cluster, ...ids)
    try {
      return await cluster.propose(command, actor)
    } catch (error) {
      const isAway = ids.some((id) => !cluster.state().workloads.has(id))
      if (!isAway || tries === 3 || !failedWith(error, 'busy', 'not_found')) throw error
    }
  }
}

export function experimentTrash({ cluster }: ServiceDeps): TrashHandler {
  const familyOf = ({ detail }: TrashRow) => readFamily(cluster, detail ?? '')
  const recordsOf = async (entries: readonly TrashRow[]) => (await Array.fromAsync(entries, familyOf)).flat()
  return {
    async restore(actor, entry, { name = entry.name }) {
      if (name !== entry.name)
        throw invalidField('/name', 'an experiment keeps its name, which need not be unique')
      const id = entry.detail ?? ''
      const family = rowsOf(await familyOf(entry))
      await proposeLive(cluster, actor, family, { type: 'workload.restore', id, entry: entry.id })
      return { kind: 'experiment', id, name }
    },
    purgedWith: async (entries) => trashedOutputsOf(cluster.state(), rowsOf(await recordsOf(entries))),
    released: async (entries) => releasedBy(await recordsOf(entries)),
    async purge(actor, entries) {
      const ids: string[] = []
      const rows: WorkloadRow[] = []
      for (const entry of entries) {
        ids.push(entry.id)
        rows.push(...rowsOf(await familyOf(entry)))
        const size = rows.reduce((sum, { tasks }) => sum + 1 + tasks.length, 0)
        if (size >= rowsPerPurge || entry === entries.at(-1))
          await proposeLive(cluster, actor, rows.splice(0), { type: 'trash.purge', ids: ids.splice(0) })
      }
    },
  }
}
