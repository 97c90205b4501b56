import { type Actor, type Experiment, limits, ProblemError } from '../../../contract/index.ts'
import { type Child, samplerName, type SamplerState } from '../../../contract/flows/children.ts'
import { type Document, formOf, omitFields } from '../../../contract/flows/document.ts'
import { repeatsOf } from '../../../contract/flows/sweep.ts'
import { reasonView } from '../../../contract/messages/cluster.ts'
import { hasChanges } from '../../../contract/workload/changes.ts'
import { notOwnExperiment } from '../../../contract/workload/own-name.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import { userOf } from '../../api/access/actors.ts'
import { recallChildren } from '../../cluster-interface/recall.ts'
import { findTemplate } from '../template/service.ts'
import { invalidSpec } from '../template/expand.ts'
import { type ChildRow, childrenOf, childState, isCurrentChild, isFlow } from '../../state/workloads/flows.ts'
import { workloadRefs } from '../../state/core/references.ts'
import type { FlowOf } from '../../state/state.ts'
import { authorize, experimentFor, findExperiment, isOthersName } from '../../api/access/authorize.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../../api/context.ts'
import { actingOwner } from '../../api/workloads/changes.ts'
import { retryJob, type RetryRequest } from '../../api/workloads/retry.ts'
import { viewOf } from '../../api/workloads/submit.ts'
import { stepsOf } from './documents.ts'
import { Preparation } from './prepare.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { checkResumable } from './resume.ts'
import { isInSpace, withoutSeeds } from './search.ts'
import { flowOf, prepare } from './submit.ts'
import { freeSlots, rankedTrials, settingsOf, trialsOf, trialsToRepeat } from './sweep.ts'
import { jobScriptMark, jobScriptMarkOf } from '../../migrations/rows/job-scripts.ts'
import { documentToRepeat } from '../../state/workloads/flows.ts'

/** The requests about pipelines and sweeps, other than those for every experiment. */
export class FlowService {
  readonly #deps: ServiceDeps
  readonly #costly = new UserSlots(1, 'large requests in progress on one agent', limits.requestsPerUser)

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  async children(actor: Actor, ref: string, consistency: Consistency): Promise<{ items: Child[] }> {
    const { cluster } = this.#deps
    const { id, flow, spec } = await this.#read(actor, ref, consistency)
    if (!flow) return { items: [] }
    const live = workloadRefs.find(cluster.state().workloads, `workload:${id}`)
    const archived =
      live.length < flow.children
        ? await this.#costly.run(actor, () => cluster.archive().find('parent', id, limits.children))
        : []
    const rows = [
      ...new Map([...archived.map(({ workload }) => workload), ...live].map((row) => [row.id, row])).values(),
    ]
    const children = rows.filter(isCurrentChild)
    const byName = Map.groupBy(rows, ({ child }) => child?.name)
    const earlierOf = (name: string) =>
      (byName.get(name) ?? []).flatMap(({ id, child }) => (child?.replaced ? [id] : [])).sort()
    if (spec.sweep) {
      const trials = trialsOf({ children })
      const ranked = spec.sweep.repeat_over ? rankedTrials(spec.sweep, trials) : []
      const summaries = new Map(ranked.map(({ trial, summary }) => [trial.id, summary]))
      return {
        items: [...trials, ...children.filter(({ child }) => !child.parameters)].map((row) => ({
          ...childView(row),
          over_seeds: summaries.get(row.id),
          earlier: earlierOf(row.child.name),
        })),
      }
    }
    const items = stepsOf(flow.document).map((step) => {
      const current = byName.get(step.name)?.find(isCurrentChild)
      const type = formOf(step) === 'spec' ? ((step.type as string | undefined) ?? 'script') : formOf(step)
      return {
        ...(current ? childView(current) : notSubmitted),
        name: step.name,
        type,
        needs: step.needs,
        earlier: earlierOf(step.name),
      }
    })
    return { items }
  }

  async document(actor: Actor, ref: string, consistency: Consistency): Promise<Document> {
    const { name, flow, spec, tasks, parent, awaits_jobs } = await this.#read(actor, ref, consistency)
    if (flow) return omitFields(documentToRepeat(flow, awaits_jobs), ['rerun'])
    if (tasks.length) return specToInput(spec)
    throw new ProblemError('conflict', `${name} has no spec of its own.`, {
      hint: `See the spec of ${parent}.`,
    })
  }

  async expand(actor: Actor, template: string, call: Document): Promise<Document> {
    authorize(actor, 'experiment:create')
    await this.#deps.cluster.barrier()
    findTemplate(actor, this.#deps.cluster.state(), template)
    return this.#costly.run(actor, () => new Preparation(this.#deps, actor).expand({ ...call, template }))
  }

  /** A pipeline or sweep takes a `corrected` document, and a job takes the changes in `request`. */
  async retry(
    actor: Actor,
    ref: string,
    corrected: Document | undefined,
    request: RetryRequest = {},
    idempotencyKey?: string,
  ): Promise<Experiment> {
    const { cluster } = this.#deps
    authorize(actor, 'experiment:create')
    await cluster.barrier()
    const found = await findExperiment(cluster, actor, 'experiment:read', ref, 'local')
    const { id, name, flow, spec } = found.row
    if (flow && hasChanges(request))
      throw new ProblemError('invalid_request', `${name} is a ${spec.type}, so changes belong in its spec.`, {
        hint: `Edit the output of \`submarine experiment spec ${id}\`, and pass it with --file.`,
      })
    if (isOthersName(actor, ref, found.row) && !(flow && found.row.owner === userOf(actor)))
      throw notOwnExperiment(found.row)
    if (flow) return this.#retryFlow(actor, id, corrected)
    if (corrected)
      throw new ProblemError(
        'invalid_request',
        `Cannot replace the spec of ${name}: a retry continues the same job.`,
        {
          hint: `To run new code on its files, use \`submarine run --resume ${id}\`.`,
        },
      )
    return this.#costly.run(actor, () => retryJob(this.#deps, actor, found, request, idempotencyKey))
  }

  async #retryFlow(actor: Actor, ref: string, corrected: Document | undefined): Promise<Experiment> {
    const { cluster, now = Date.now } = this.#deps
    const {
      id,
      name,
      owner,
      parent,
      spec,
      awaits_jobs,
      flow: before,
    } = await experimentFor(cluster, actor, 'experiment:read', ref)
    const hint = `Use \`submarine experiment ${parent ? `retry ${parent}` : `rerun ${id}`}\`.`
    const isOwner = owner === userOf(actor)
    actingOwner(cluster.state(), actor, { name, owner, spec })
    if (!isOwner && corrected)
      throw new ProblemError(
        'forbidden',
        `Permission denied: only ${owner} can change ${name}, because its ${spec.sweep ? 'trials' : 'steps'} run as that user.`,
        { hint },
      )
    if (!before || parent)
      throw new ProblemError('conflict', `Cannot retry ${name}: it is not a top-level pipeline or sweep.`, {
        hint,
      })
    const document = corrected
      ? await this.#costly.run(actor, () => prepare(this.#deps, actor, corrected))
      : documentToRepeat(before, awaits_jobs)
    if (formOf(document) !== spec.type)
      throw invalidSpec([{ pointer: spec.sweep ? '/sweep' : '/steps', message: `expected a ${spec.type}` }])
    const {
      flow: fresh,
      spec: { code, sweep },
    } = flowOf(actor, document, corrected ? undefined : !!before.by_session)
    const flow = { ...fresh, ...(corrected ? jobScriptMark : jobScriptMarkOf(before)) }
    await recallChildren(cluster, id)
    if (sweep) checkResumable(cluster.state(), id, sweep, now())
    // An admin must not widen the scopes that the owner gave it.
    const scopes = !isOwner && before.scopes?.filter((scope) => flow.scopes?.includes(scope) ?? true)
    await cluster.propose(
      {
        type: 'workload.retry',
        id,
        flow: { ...flow, ...(scopes && { scopes }) },
        code,
        ...(sweep && { sweep }),
      },
      actor,
    )
    return viewOf(cluster.state(), id)
  }

  /** Serves container/sweeps/sweep_sampler.py. A repeated suggestion has no effect. */
  async sample(actor: Actor, suggestion: FlowOf['suggestion']): Promise<SamplerState> {
    const { cluster } = this.#deps
    if (actor.kind === 'task') await cluster.barrier()
    const state = cluster.state()
    const sampler = actor.kind === 'task' ? state.workloads.get(actor.workload) : undefined
    const row = sampler?.child?.name === samplerName ? state.workloads.get(sampler.parent ?? '') : undefined
    const sweep = row?.spec.sweep
    if (!isFlow(row) || !sweep)
      throw new ProblemError('forbidden', "Permission denied: only a sweep's sampler can suggest trials.")
    const flow = { state, row, children: childrenOf(state, row.id) }
    const trials = trialsOf(flow)
    const repeats = repeatsOf(sweep)
    // The sampler numbers the settings by their position, so it must not see gaps.
    const wanted =
      freeSlots(state, sweep, trials) > 0 &&
      trials.length % repeats === 0 &&
      row.flow.suggestion?.number !== trials.length &&
      !trialsToRepeat(flow).length
    if (suggestion && !isInSpace(withoutSeeds(sweep), suggestion.parameters))
      throw new ProblemError('invalid_request', 'The parameters are outside the search space.')
    if (wanted && suggestion?.number === trials.length / repeats)
      await cluster.propose(
        { type: 'flow.suggest', id: row.id, suggestion: { ...suggestion, number: trials.length } },
        { kind: 'system' },
      )
    return wanted && !suggestion
      ? { wanted, trials: settingsOf(sweep, trials) }
      : { wanted: false, trials: [] }
  }

  async #read(actor: Actor, ref: string, consistency: Consistency) {
    await awaitConsistency(this.#deps.cluster, consistency)
    return (await findExperiment(this.#deps.cluster, actor, 'experiment:read', ref, consistency)).row
  }
}

const notSubmitted = { id: null, state: null, reason: null, started_at: null, finished_at: null }

function childView(row: ChildRow): Child {
  const { id, started_at, finished_at, child } = row
  const { name, parameters, value, run } = child
  const restart = child.restarted && {
    code: 'restarted',
    text: message('pipeline.restarted', child.restarted),
  }
  const state = childState(row)
  const reason = reasonView(child.failure ?? row.reason ?? restart ?? null)
  const pruned = child.pruned && state !== 'Succeeded'
  return {
    name,
    id,
    type: row.spec.type,
    state,
    reason,
    started_at,
    finished_at,
    parameters,
    value,
    run,
    pruned,
  }
}
