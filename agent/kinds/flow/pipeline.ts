import { isFinal, ProblemError, type UserActor } from '../../../contract/index.ts'
import { merge, omitFields } from '../../../contract/flows/document.ts'
import { actionSteps, inputsPath, splitOutput, type Step } from '../../../contract/flows/pipeline.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { everyTask } from '../../../contract/workload/inputs.ts'
import type { EndpointService } from '../endpoint/service.ts'
import type { ModelService } from '../model/service.ts'
import type { ChildChange } from './commands.ts'
import { type ChildRow, childState } from '../../state/workloads/flows.ts'
import { withFiles } from '../../state/tasks/attempts.ts'
import type { ChildOf, State, TaskRow, WorkloadRow } from '../../state/state.ts'
import { locateInput, PathConflict } from '../../store/trees/inputs.ts'
import { tasksOf } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { graphFields, inheritedBy, stepsOf } from './documents.ts'
import type { Decision, Driver, Flow, Start } from './driver.ts'

const byName = ({ children }: Flow) => new Map(children.map((row) => [row.child.name, row]))
const stepOf = ({ row }: Flow, name: string) => stepsOf(row.flow.document).find((step) => step.name === name)
const hasSucceeded = (row: ChildRow | undefined) => !!row?.child.checked && childState(row) === 'Succeeded'

/** Returns the tasks that have a step's outputs. The step may be a pipeline or a sweep itself. */
function outputTasks(state: State, row: WorkloadRow | undefined): TaskRow[] {
  if (row?.flow) return outputTasks(state, state.workloads.get(row.flow.progress.result ?? ''))
  return row ? tasksOf(state, row) : []
}

/** The output exists. A step that reads it fails, unless it takes the tasks' files apart. */
function ifConflict(error: unknown): true {
  if (error instanceof PathConflict) return true
  throw error
}

/** Starts each step when those that it needs have succeeded. After a failure, the steps that do not need it continue. */
export class PipelineDriver implements Driver {
  readonly #deps: ServiceDeps
  readonly #models: ModelService
  readonly #endpoints: EndpointService

  constructor(deps: ServiceDeps, models: ModelService, endpoints: EndpointService) {
    this.#deps = deps
    this.#models = models
    this.#endpoints = endpoints
  }

  async observe(flow: Flow): Promise<ChildChange[]> {
    // An unreachable node must not keep a pipeline from stopping.
    const ended = flow.row.stop_requested
      ? []
      : flow.children.filter(({ state, child }) => isFinal(state) && !child.checked)
    return Promise.all(ended.map((row) => this.#checkOutputs(flow, row)))
  }

  async #checkOutputs(flow: Flow, row: ChildRow): Promise<ChildChange> {
    const declared = row.state === 'Succeeded' ? stepOf(flow, row.child.name)?.outputs : []
    for (const path of declared ?? [])
      if (!(await locateInput(this.#deps.blobs, outputTasks(flow.state, row), { path }).catch(ifConflict)))
        return {
          id: row.id,
          checked: true,
          failure: {
            code: 'output_missing',
            text: message('pipeline.output_missing', { path: path.slice(0, 200) }),
          },
        }
    return { id: row.id, checked: true }
  }

  decide(flow: Flow): Decision {
    const steps = stepsOf(flow.row.flow.document)
    const children = byName(flow)
    const ready = steps.filter(
      ({ name, needs }) => !children.has(name) && needs.every((need) => hasSucceeded(children.get(need))),
    )
    if (ready.length || flow.children.some(({ child }) => !child.checked))
      return { progress: {}, start: ready.map(({ name }) => ({ name })) }
    const rows = steps.flatMap(({ name }) => children.get(name) ?? [])
    const failed = rows.find((row) => !hasSucceeded(row))
    if (!failed) {
      const result = rows.findLast((row) => outputTasks(flow.state, row).length)?.id
      return { progress: result ? { result } : {}, end: { state: 'Succeeded', reason: null } }
    }
    const cause = (failed.child.failure ?? failed.reason)?.text ?? message('flow.no_cause')
    const text = message('pipeline.step_failed', { step: failed.child.name, cause })
    return { progress: {}, end: { state: 'Failed', reason: { code: 'step_failed', text } } }
  }

  async start(flow: Flow, { name }: ChildOf, actor: UserActor): Promise<Start> {
    const step = stepOf(flow, name) as Step
    const children = byName(flow)
    if (step.type === 'register') return this.#register(flow, step, actor)
    if (step.type === 'deploy') return this.#deploy(flow, step, actor)
    const named = step.inputs ?? []
    const resumed = step.needs.find((need) => need === step.resume)
    const implied = step.needs
      .filter((need) => need !== resumed)
      .filter(
        (need) =>
          !named.some(
            ({ target }) => `${target}/`.startsWith(`${inputsPath}/${need}/`) || target === inputsPath,
          ),
      )
      .filter((need) =>
        outputTasks(flow.state, children.get(need)).some((task) => withFiles(task).artifacts?.files),
      )
      .map((experiment) => ({ experiment, target: `${inputsPath}/${experiment}` }))
    for (const { experiment, target } of implied)
      await locateInput(this.#deps.blobs, outputTasks(flow.state, children.get(experiment)), {}).catch(
        (error: unknown) => {
          if (!(error instanceof PathConflict)) throw error
          const hint = `To get one directory per task, add \`inputs: ['${experiment}/${everyTask}:${target}']\` to the step ${name}, and retry the pipeline with \`-f FILE\`.`
          throw new ProblemError('conflict', error.summary, { hint })
        },
      )
    const inputs = [...named, ...implied].map((input) => ({
      ...input,
      experiment: children.get(input.experiment)?.id ?? input.experiment,
    }))
    return {
      document: merge(inheritedBy(step, flow.row.flow.document), {
        ...omitFields(step, graphFields),
        inputs,
        ...(resumed && { resume: children.get(resumed)?.id }),
      }),
    }
  }

  async #register(flow: Flow, step: Step, actor: UserActor): Promise<Start> {
    const { model: ref, from: output, ...fields } = actionSteps.register.strip().parse(step)
    const source = splitOutput(output)
    const from = { ...source, experiment: byName(flow).get(source.experiment)?.id ?? '' }
    // The key keeps the next leader from adding the version again.
    const { version } = await this.#models
      .register(actor, ref, { ...fields, from }, `${flow.row.id}/${step.name}`)
      .catch(asPermanent)
    const model = `${ref}@${version}`
    return {
      type: 'register',
      model,
      reason: { code: 'registered', text: message('pipeline.registered', { model }) },
    }
  }

  async #deploy(flow: Flow, step: Step, actor: UserActor): Promise<Start> {
    const { endpoint, ...fields } = actionSteps.deploy.strip().parse(step)
    const model = flow.children.find(({ child }) => child.model && step.needs.includes(child.name))?.child
      .model
    const { id } = await this.#endpoints
      .put(actor, endpoint, { model, ...fields }, { idempotencyKey: `${flow.row.id}/${step.name}` })
      .catch(asPermanent)
    return {
      type: 'deploy',
      reason: { code: 'deployed', text: message('pipeline.deployed', { endpoint: id }) },
    }
  }
}

/** The limits on models and endpoints are not temporary, so retrying would not help. */
function asPermanent(error: unknown): never {
  const isLimit =
    error instanceof ProblemError && error.constructor === ProblemError && error.code === 'limit_exceeded'
  throw isLimit ? new ProblemError('conflict', error.message, { hint: error.hint }) : error
}
