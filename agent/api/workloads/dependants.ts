import type { Dependant } from '../../../contract/data/deletion.ts'
import type { Actor } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { system } from '../../state/commands.ts'
import type { Dependants } from '../../state/deletion/dependants.ts'
import { futureUses, usersOf } from '../../state/deletion/future-work.ts'
import { readersOf } from '../../state/deletion/workload-deletion.ts'
import type { WorkloadRow } from '../../state/state.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import { experimentsNamed, mayRead } from '../access/authorize.ts'
import { nameConflict } from '../access/namesakes.ts'
import { dependantViews, mayForce } from '../deletion/dependants.ts'
import { workloadTarget } from '../../state/workloads/access.ts'

/** Returns the pins of `family`, which is `root` with its descendants, and the other work that needs its outputs. */
export async function experimentDependants(
  cluster: Cluster,
  actor: Actor,
  root: WorkloadRow,
  family: readonly WorkloadRow[],
  unaffected: readonly string[] = [],
): Promise<Dependant[]> {
  const state = cluster.state()
  const future = await laterReaders(cluster, root, family)
  const ids = new Set([...family.map(({ id }) => id), ...unaffected])
  const workloads = [...readersOf(state, family).filter(({ id }) => !ids.has(id)), ...future.workloads]
  const access = workloadTarget(state, root)
  const pin = {
    target: root.name,
    reason: 'pinned',
    blocks: true,
    can_force: mayForce(actor, access),
  } as const
  return [
    ...family.filter(({ pinned }) => pinned).map(({ kind, name, owner }) => ({ ...pin, kind, name, owner })),
    ...dependantViews(actor, state, { ...future, workloads }, { name: root.name, access }),
  ]
}

/**
 * Marks the schedules and templates that would not fail without an experiment, because its name would mean an older one.
 * They block even a forced deletion, unless the name is refused now and the deletion settles which job it means.
 */
export async function withFallbacks(
  cluster: Cluster,
  actor: Actor,
  root: WorkloadRow,
  dependants: Dependant[],
): Promise<Dependant[]> {
  if (!dependants.length) return dependants
  const { rows, state } = await experimentsNamed(cluster, system, root.name)
  const others = rows.filter(({ id, owner }) => owner === root.owner && id !== root.id)
  const older = others.find((row) => !row.session) ?? others[0]
  if (!older) return dependants
  const isReadable = mayRead(state, actor, older)
  const hint = `The name ${root.name} would then mean an older job${isReadable ? `, ${older.id}` : ''}. First change or delete what uses that name. Inputs can have an ID instead.`
  const effect = nameConflict({ row: root, state, namesakes: others })
    ? isReadable && { fallback: older.id }
    : { can_force: false, hint }
  const usersOfRef = (ref: string) =>
    new Set(
      futureUses(cluster.state(), 'inputs', (name) => name === ref).map(({ row }) => `${row.kind} ${row.id}`),
    )
  const byNameOnly = usersOfRef(root.name).difference(usersOfRef(root.id))
  return dependants.map((one) => (byNameOnly.has(`${one.kind} ${one.name}`) ? { ...one, ...effect } : one))
}

/** Returns the IDs of the pipelines and sweeps that a forced deletion fails. Rules cannot resolve archived names. */
export const flowsReading = async (
  cluster: Cluster,
  root: WorkloadRow,
  family: readonly WorkloadRow[],
): Promise<string[]> => (await laterReaders(cluster, root, family)).workloads.map(({ id }) => id)

async function laterReaders(
  cluster: Cluster,
  root: WorkloadRow,
  family: readonly WorkloadRow[],
): Promise<Dependants> {
  const state = cluster.state()
  const byId = new Map(family.map((row) => [row.id, row]))
  const refs = new Set(family.flatMap(({ id, name }) => [id, name]))
  const uses = futureUses(state, 'inputs', (name) => refs.has(name)).filter(({ row }) => !byId.has(row.id))
  const used = new Set(uses.map(({ name }) => name))
  const names = await namesMeaning(
    cluster,
    family.filter(({ name }) => used.has(name)),
  )
  return usersOf(
    uses.filter(({ name, row: { owner } }) => {
      const row = byId.get(name)
      const user = row && userActorOf(state, owner)
      // A user who cannot read an experiment must not keep its owner from deleting it.
      return row && user ? mayRead(state, user, row) : owner === root.owner && names.has(name)
    }),
  )
}

/** Returns the names that mean these experiments in their owner's inputs. A name means the newest experiment. */
async function namesMeaning(cluster: Cluster, experiments: readonly WorkloadRow[]): Promise<Set<string>> {
  const names = new Set<string>()
  for (const { id, name, owner } of experiments) {
    const { rows } = await experimentsNamed(cluster, system, name)
    const own = rows.filter((row) => row.owner === owner)
    if ((own.find((row) => !row.session) ?? own[0])?.id === id) names.add(name)
  }
  return names
}
