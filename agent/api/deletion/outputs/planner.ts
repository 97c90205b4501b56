// Deletes some outputs, and leaves the experiment. Each tree is split into two manifests, one of which goes to the
// trash. Packs are not rewritten, because that needs free space. Running tasks are left out, because their next sync
// would bring the files back.
import { hash } from 'node:crypto'
import pMap from 'p-map'
import { type Dependant, maxListed, type PlannedObject } from '../../../../contract/data/deletion.ts'
import { type Actor, failedWith, ProblemError, taskName } from '../../../../contract/index.ts'
import { listed } from '../../../../contract/messages/format.ts'
import type { OutputSlot } from '../../../state/deletion/commands.ts'
import { itemsOfTask } from '../../../state/storage/replicated-content.ts'
import { isActivePipeline, isShown, slotsOf } from '../../../state/deletion/output-deletion.ts'
import type { StoredOutput, TaskRow, WorkloadRow } from '../../../state/state.ts'
import { hasUnsaved } from '../../../state/tasks/unsaved.ts'
import { Glob, namesOf } from '../../../store/trees/glob.ts'
import {
  existingOutputs,
  manifestOfSide,
  type Match,
  type Split,
  Splitter,
} from '../../../store/trees/split.ts'
import { UserSlots } from '../../access/user-slots.ts'
import type { Writer } from '../../blobs.ts'
import type { ServiceDeps } from '../../context.ts'
import { proposeLive } from '../../workloads/deletion.ts'
import { experimentDependants, flowsReading } from '../../workloads/dependants.ts'
import { dependantViews, mayForce } from '../dependants.ts'
import type { DeletionOptions, DeletionPlanner, ReleasedData } from '../plan.ts'
import { holdersOf, storeManifest } from './manifests.ts'
import { unaffectedReaders } from './readers.ts'
import { lineageOf, type Scope, scopeOf } from './scope.ts'
import { workloadTarget } from '../../../state/workloads/access.ts'

interface MatchedTree {
  readonly row: WorkloadRow
  readonly task: TaskRow
  readonly slot: OutputSlot
  readonly tree: StoredOutput
  readonly split: Split
}

interface Selection extends Scope {
  readonly patterns: readonly string[]
  readonly trees: readonly MatchedTree[]
  /** The IDs of the jobs that read only files that stay. */
  readonly unaffected: readonly string[]
}

/** This many changes fit in one entry of the Raft log. */
const treesPerCommand = 2500

export function outputsPlanner(deps: ServiceDeps): DeletionPlanner {
  const slots = new UserSlots(2, 'deletions of outputs in progress on one agent', 32)
  return async (actor, target, options) => {
    const scope = await scopeOf(deps.cluster, actor, target)
    const patterns = [...new Set(target.paths)]
    if (!patterns.length)
      throw new ProblemError('invalid_request', 'Name at least one path or pattern to delete.')
    if (options.permanent && !mayForce(actor, workloadTarget(deps.cluster.state(), scope.root)))
      throw new ProblemError(
        'forbidden',
        `Permission denied: only its owner or an admin can permanently delete outputs of ${scope.root.name}.`,
        {
          hint: 'Leave out `--permanent` to move them to the trash.',
        },
      )
    const trees = await slots.run(actor, () => matchingTrees(deps, scope, patterns))
    const rows = affectedBy({ ...scope, trees })
    const unaffected = await slots.run(actor, () => unaffectedReaders(deps, scope.state, rows, trees))
    const selection = { ...scope, patterns, trees, unaffected }
    checkMatched(selection)
    return {
      objects: objectsOf(selection, options),
      dependants: [
        ...(await dependantsIn(deps, actor, selection)),
        ...trees.filter(({ slot }) => isShown(slot)).flatMap(brokenLinksOf),
      ],
      fingerprint: hash(
        'sha256',
        JSON.stringify([
          patterns,
          trees.filter(({ slot }) => isShown(slot)).map(({ task, tree }) => [task.id, tree.sha256]),
        ]),
      ),
      tasks: trees.map(({ task }) => task.id),
      released: () => releasedBy(trees),
      apply: () => slots.run(actor, () => apply(deps, actor, selection, options)),
    }
  }
}

async function matchingTrees(
  { blobs }: ServiceDeps,
  { tasks }: Scope,
  patterns: readonly string[],
): Promise<MatchedTree[]> {
  const all = tasks
    .flatMap((one) => Array.from(slotsOf(one.task), (found) => ({ ...one, ...found })))
    .filter(({ tree }) => tree.stored !== 0)
  // Earlier syncs are not repaired, so one may be lost.
  const each = async <T>(read: (one: (typeof all)[number]) => Promise<T[]>) => {
    const unlessLost = (one: (typeof all)[number]) =>
      read(one).catch((error: Error) =>
        one.slot.isPrevious && failedWith(error, 'not_found') ? [] : Promise.reject(error),
      )
    return (await pMap(all, unlessLost, { concurrency: 4 })).flat()
  }
  // The name of an existing file, such as model[1].pt, must not also match model1.pt.
  const pathOf = (pattern: string) => namesOf(pattern).join('/')
  const special = patterns.map(pathOf).filter((path) => /[*?[{]/.test(path))
  const existing = new Set(
    special.length ? await each(({ tree }) => existingOutputs(blobs, tree, special)) : [],
  )
  const glob = new Glob(patterns, new Set(patterns.filter((pattern) => existing.has(pathOf(pattern)))))
  return each(async (one) => {
    const split = await Splitter.split(blobs, one.tree, glob, Math.ceil(maxListed / tasks.length))
    return split.matches.length ? [{ ...one, split }] : []
  })
}

function checkMatched({ root, state, skipped, patterns, trees }: Selection): void {
  const unmatched = patterns.filter(
    (pattern) => !trees.some(({ split }) => split.matchedPatterns.has(pattern)),
  )
  if (!unmatched.length) return
  const hints = [
    `See \`submarine experiment files ${root.id}\`. Start a pattern with **/ to match in every directory.`,
    skipped.length > 0 && 'Active tasks, and the trials that you keep, were not searched.',
    hasUnsaved(state, root) && 'For unsaved files, use `submarine experiment delete-unsaved`.',
  ]
  throw new ProblemError(
    'not_found',
    `Nothing was deleted, because no output of ${root.name} matches ${listed(unmatched.map((one) => `"${one.slice(0, 200)}"`))}.`,
    { hint: hints.filter(Boolean).join(' ') },
  )
}

const outputName = (row: WorkloadRow, task: TaskRow, path: string) =>
  [row.name, ...(row.tasks.length > 1 ? [taskName(task)] : []), path].join('/')

let collator: Intl.Collator | undefined

/** Puts checkpoint-500 before checkpoint-3000, and the unnamed rest last. */
const byPath = ({ path: a }: Match, { path: b }: Match): number =>
  a && b ? (collator ??= new Intl.Collator('en', { numeric: true })).compare(a, b) : Number(!a) - Number(!b)

function objectsOf({ trees, skipped }: Selection, { permanent }: DeletionOptions): PlannedObject[] {
  const objects = new Map<string, PlannedObject>()
  for (const { row, task, split } of trees)
    for (const { path, files, bytes } of split.matches.toSorted(byPath)) {
      const key = `${task.id}/${path ?? ''}`
      const name = path && outputName(row, task, path)
      const action = permanent ? 'delete' : 'trash'
      // The earlier versions of a path are not listed again.
      if (!objects.has(key))
        objects.set(key, {
          kind: 'outputs',
          id: path && row.id,
          name,
          owner: row.owner,
          count: files,
          bytes,
          action,
        })
    }
  const kept = skipped.map(({ id, name, owner }): PlannedObject => ({
    kind: 'experiment',
    id,
    name,
    owner,
    count: 1,
    bytes: 0,
    action: 'keep',
  }))
  return [...objects.values(), ...kept]
}

const affectedBy = ({ state, trees }: Pick<Selection, 'state' | 'trees'>): WorkloadRow[] => [
  ...new Set(trees.flatMap(({ row }) => lineageOf(state, row))),
]

async function dependantsIn(
  { cluster }: ServiceDeps,
  actor: Actor,
  selection: Selection,
): Promise<Dependant[]> {
  const { root, state, unaffected } = selection
  const rows = affectedBy(selection)
  const target = `the outputs of ${root.name}`
  const pipelines = { workloads: rows.filter(isActivePipeline), resources: [] }
  return [
    ...(await experimentDependants(cluster, actor, root, rows, unaffected)).map((one) => ({
      ...one,
      target,
    })),
    ...dependantViews(actor, state, pipelines, { name: target, access: workloadTarget(state, root) }),
  ]
}

/** A symlink such as last.ckpt looks like a checkpoint that stays. */
const brokenLinksOf = ({ row, task, split }: MatchedTree): Dependant[] =>
  split.brokenLinks.map(({ path, target }) => ({
    target,
    reason: 'uses',
    kind: 'symlink',
    name: outputName(row, task, path),
    owner: row.owner,
    blocks: false,
    can_force: false,
  }))

const releasedBy = (trees: readonly MatchedTree[]): ReleasedData => ({
  items: [],
  partial: trees.flatMap(({ row, task, slot, tree, split }) => {
    const item = itemsOfTask(task, row).find(
      ({ sha256, isFallback }) => sha256 === tree.sha256 && isFallback === slot.isPrevious,
    )
    return item ? [{ item, keptBlobs: new Set(split.kept.blobs.keys()) }] : []
  }),
})

async function apply(
  deps: ServiceDeps,
  actor: Actor,
  selection: Selection,
  options: DeletionOptions,
): Promise<string[]> {
  const { cluster } = deps
  const { root, state, trees, patterns, unaffected } = selection
  using lease = deps.blobs.lease()
  const all = await pMap(trees, (one) => changeOf({ ...deps, lease }, one, options), { concurrency: 4 })
  const force =
    !!options.force && affectedBy(selection).every((row) => mayForce(actor, workloadTarget(state, row)))
  const paths = patterns.join(', ').replace(/(?<=^.{200}).+/su, '…')
  const entries: string[] = []
  for (let at = 0; at < all.length; at += treesPerCommand) {
    const changes = all.slice(at, at + treesPerCommand)
    const rows = affectedBy({ state, trees: trees.slice(at, at + treesPerCommand) })
    const lineage = rows.map(({ id }) => id)
    const flows = force ? await flowsReading(cluster, root, rows) : []
    const command = {
      type: 'workload.delete_outputs',
      id: root.id,
      changes,
      lineage,
      paths,
      force,
      flows,
      unaffected,
    } as const
    try {
      entries.push(...(await proposeLive(cluster, actor, rows, command)))
    } catch (error) {
      if (!at || !(error instanceof ProblemError)) throw error
      throw new ProblemError('conflict', `Only some of the files were deleted. ${error.message}`, {
        hint: 'Try again for the rest.',
      })
    }
  }
  return entries
}

async function changeOf(
  deps: ServiceDeps & Writer,
  { slot, tree, split }: MatchedTree,
  { permanent }: DeletionOptions,
) {
  const source = { ...tree, holders: holdersOf(deps, tree) }
  const store = (side: 'kept' | 'removed') =>
    storeManifest(deps, source, manifestOfSide(deps.blobs, tree, split, side), split[side])
  const from = { sha256: tree.sha256, holders: tree.holders }
  return { slot, from, to: await store('kept'), ...(!permanent && { removed: await store('removed') }) }
}
