import { holdsResources, isFinal, type StoredReason } from '../../../contract/index.ts'
import { samplerName, type SamplerState } from '../../../contract/flows/children.ts'
import { omitFields } from '../../../contract/flows/document.ts'
import { rankTrials } from '../../../contract/flows/ranking.ts'
import { repeatsOf, type Sweep, type TrialValues, usesOptuna } from '../../../contract/flows/sweep.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { ChildChange } from './commands.ts'
import { type ChildRow, hasResult, replacedChildrenOf } from '../../state/workloads/flows.ts'
import { gpusOf } from '../../state/quotas/billing.ts'
import type { ChildOf, Ending, State } from '../../state/state.ts'
import { tasksOf } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { samplerDocument, trialDocument } from './documents.ts'
import type { Decision, Driver, Flow } from './driver.ts'
import { passesRung, rungSteps, valuesOf, withSeed } from './search.ts'

/** A sweep starts no more trials while this many have ended and none has a result, because the command is probably wrong. */
const patience = 10

const sweepOf = ({ row }: Flow) => row.spec.sweep as Sweep

export const trialsOf = ({ children }: Pick<Flow, 'children'>): ChildRow[] =>
  children.filter(({ child }) => child.parameters).sort((a, b) => Number(a.child.name) - Number(b.child.name))

/** Returns the settings of the trials so far, as a sampler sees them. A setting needs a result for every seed. */
export function settingsOf(sweep: Sweep, trials: readonly ChildRow[]): SamplerState['trials'] {
  const settings = Map.groupBy(trials, (_, at) => Math.floor(at / repeatsOf(sweep)))
  return Array.from(settings.values(), (all) => {
    const { parameters = {}, rungs = [] } = (all[0] as ChildRow).child
    const isPruned = all.some(({ child }) => child.pruned)
    const ended = all.every((trial) => hasResult(sweep, trial)) ? 'COMPLETE' : isPruned ? 'PRUNED' : 'FAIL'
    return {
      parameters: omitFields(parameters, [sweep.repeat_over ?? '']) as TrialValues,
      value: rankedTrials(sweep, all)[0]?.summary?.mean ?? null,
      rungs: [...rungs],
      state: all.every(({ child }) => child.checked) ? ended : 'RUNNING',
    }
  })
}

/** Returns the trials that a retry has replaced and that have not started again. They retain their parameters. */
export function trialsToRepeat({ state, row, children }: Flow): ChildOf[] {
  const current = new Set(children.map(({ child }) => child.name))
  const replaced = trialsOf({ children: replacedChildrenOf(state, row.id) })
  return [...new Map(replaced.map(({ child }) => [child.name, child.parameters ?? {}]))]
    .filter(([name]) => !current.has(name))
    .map(([name, parameters]) => ({ name, parameters }))
}

/** Whether a trial is saving its outputs, and will not run again. A failed or preempted task may be retried. */
function isOnlySaving(state: State, trial: ChildRow): boolean {
  const left = isFinal(trial.state) ? [] : tasksOf(state, trial).filter((task) => !isFinal(task.state))
  return (
    left.length > 0 &&
    left.every(({ saving, evict }) => saving && (trial.stop_requested || (saving.succeeded && !evict)))
  )
}

/** Returns how many more trials may start now. */
export function freeSlots(state: State, sweep: Sweep, trials: readonly ChildRow[]): number {
  const ended = trials.filter(({ child }) => child.checked)
  if (
    ended.length >= patience &&
    !ended.some((row) => hasResult(sweep, row) || (row.child.pruned && row.child.value !== undefined))
  )
    return 0
  // Optuna chooses from the earlier results, which are known only after the save.
  const saving = usesOptuna(sweep) ? 0 : trials.filter((trial) => isOnlySaving(state, trial)).length
  // A trial that is lost during its save can run again, beside its successor.
  return Math.max(0, Math.min(sweep.trials, ended.length + saving + sweep.parallel) - trials.length)
}

export const sweepDriver = (deps: ServiceDeps): Driver => ({
  observe: (flow) => observe(deps, flow),
  decide,
  start: ({ state, row: { flow } }, { parameters }) =>
    parameters
      ? trialDocument(flow.document, parameters)
      : { document: samplerDocument(state, flow.document) },
})

async function observe({ tracking }: ServiceDeps, flow: Flow): Promise<ChildChange[]> {
  const sweep = sweepOf(flow)
  const trials = trialsOf(flow)
  const rungsById = new Map(trials.map(({ id, child }) => [id, child.rungs ?? []]))
  const found = []
  for (const { id, state, child } of trials) {
    if (child.checked ?? !(isFinal(state) || (sweep.early_stopping && state === 'Running' && !child.pruned)))
      continue
    const known = child.rungs ?? []
    const steps = child.pruned ? [] : rungSteps(sweep).slice(known.length)
    const read =
      sweep.objective && tracking.isUsed
        ? await tracking.read('objective', id, sweep.objective.metric, steps)
        : undefined
    const rungs = [...known, ...(read?.at ?? []).map((value) => (Number.isFinite(value) ? value : null))]
    rungsById.set(id, rungs)
    if (isFinal(state) || rungs.length > known.length)
      found.push({ id, state, rungs, from: known.length, value: read?.last ?? NaN, run: read?.run })
  }
  const allAt = (rung: number) => [...rungsById.values()].flatMap((rungs) => rungs.slice(rung, rung + 1))
  return found.map(({ id, state, rungs, from, value, run }) => {
    if (isFinal(state))
      return { id, rungs, checked: true, ...(run && Number.isFinite(value) && { value, run }) }
    const lost = rungs.findIndex((one, rung) => rung >= from && !passesRung(sweep, one, allAt(rung)))
    return lost < 0 ? { id, rungs } : { id, rungs: rungs.slice(0, lost + 1), pruned: true }
  })
}

function decide(flow: Flow, now: number): Decision {
  const sweep = sweepOf(flow)
  const trials = trialsOf(flow)
  const interrupted = trials.filter(({ state, child }) => state === 'Stopped' && !child.pruned).length
  const progress = { ...bestOf(sweep, trials), ...(interrupted > 0 && { interrupted }) }
  const active = flow.children.filter(({ state, stop_requested }) => !isFinal(state) && !stop_requested)
  const finish = (end: Ending, reason: StoredReason) => ({
    progress,
    end,
    stop: active.map(({ id }) => ({ id, reason })),
  })
  const { max_gpu_hours: hours } = sweep
  if (hours && gpuHoursOf(flow, now) >= hours) {
    const reason = { code: 'gpu_hours', text: message('sweep.budget', { hours }) }
    return finish(
      { state: trials.some((row) => hasResult(sweep, row)) ? 'Succeeded' : 'Stopped', reason },
      reason,
    )
  }
  const slots = freeSlots(flow.state, sweep, trials)
  if (!slots && trials.every(({ child }) => child.checked))
    return finish(endOf(sweep, trials), { code: 'completed', text: message('sweep.complete') })
  const stop = active
    .filter(({ child }) => child.pruned)
    .map(({ id, child: { rungs = [] } }) => ({
      id,
      reason: {
        code: 'pruned',
        text: message('sweep.pruned', { step: rungSteps(sweep)[rungs.length - 1] ?? 0 }),
      },
    }))
  if (!slots) return { progress, stop }
  const repeated = trialsToRepeat(flow)
  if (repeated.length) return { progress, stop, start: repeated.slice(0, slots) }
  return {
    progress,
    stop,
    ...(usesOptuna(sweep) ? fromSampler(flow, trials) : { start: nextTrials(sweep, trials, slots) }),
  }
}

/** A leader may have failed between two submissions, so the numbers can have gaps. */
function nextTrials(sweep: Sweep, trials: readonly ChildRow[], count: number): ChildOf[] {
  const taken = new Set(trials.map(({ child }) => Number(child.name)))
  const numbers = Array(sweep.trials)
    .keys()
    .filter((number) => !taken.has(number))
    .take(count)
  return Array.from(numbers, (number) => ({ name: String(number), parameters: valuesOf(sweep, number) }))
}

function fromSampler(flow: Flow, trials: readonly ChildRow[]): Omit<Decision, 'progress'> {
  const { row, children } = flow
  const { suggestion } = row.flow
  const sweep = sweepOf(flow)
  const next = trials.length
  const setting =
    next % repeatsOf(sweep)
      ? trials.at(-1)?.child.parameters
      : suggestion?.number === next && suggestion.parameters
  if (setting) return { start: [{ name: String(next), parameters: withSeed(sweep, next, setting) }] }
  const sampler = children.find(({ child }) => child.name === samplerName)
  if (!sampler) return { start: [{ name: samplerName }] }
  if (!isFinal(sampler.state)) return {}
  const text = message('sweep.sampler_failed', {
    id: sampler.id,
    cause: sampler.reason?.text ?? message('flow.no_cause'),
  })
  return { end: { state: 'Failed', reason: { code: 'sampler_failed', text } } }
}

export const rankedTrials = (sweep: Sweep, trials: readonly ChildRow[]) =>
  rankTrials(
    sweep,
    trials.map(({ id, state, child: { parameters, value } }) => ({ id, state, parameters, value })),
  )

function bestOf(sweep: Sweep, trials: readonly ChildRow[]): Decision['progress'] {
  const [best] = rankedTrials(sweep, trials)
  return best?.summary ? { result: best.trial.id, value: best.summary.mean } : {}
}

function endOf(sweep: Sweep, trials: readonly ChildRow[]): Ending {
  if (trials.some((row) => hasResult(sweep, row))) return { state: 'Succeeded', reason: null }
  const text =
    sweep.objective && trials.some(({ state }) => state === 'Succeeded')
      ? message('sweep.no_metric', { metric: sweep.objective.metric })
      : message('sweep.all_failed', { cause: trials[0]?.reason?.text ?? message('flow.no_cause') })
  return { state: 'Failed', reason: { code: 'no_result', text } }
}

/** Includes the trials that a retry has replaced. `now` is in milliseconds. */
export function gpuHoursOf({ state, row, children }: Flow, now: number): number {
  let ms = 0
  for (const task of [...children, ...replacedChildrenOf(state, row.id)].flatMap((one) =>
    tasksOf(state, one),
  ))
    for (const { started_at, finished_at } of [
      { ...task, finished_at: task.saving?.since ?? task.finished_at },
      ...(task.past ?? []),
    ])
      if (started_at && (finished_at ?? holdsResources(task.state)))
        ms += gpusOf(task) * ((finished_at ? Date.parse(finished_at) : now) - Date.parse(started_at))
  return ms / 3_600_000
}
