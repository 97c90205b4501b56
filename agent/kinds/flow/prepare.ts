// Expands the templates of a document, checks every experiment that it will submit, and fetches its code once.
import { randomInt } from 'node:crypto'
import {
  type Actor,
  actorName,
  fieldErrors,
  formatBytes,
  jsonBytes,
  limits,
  pointer,
  ProblemError,
} from '../../../contract/index.ts'
import {
  callsEndpoints,
  type Document,
  formOf,
  merge,
  omitFields,
  pickFields,
  secretsIn,
} from '../../../contract/flows/document.ts'
import { actionSteps, isAction, parseSteps, type Step } from '../../../contract/flows/pipeline.ts'
import { usesOptuna } from '../../../contract/flows/sweep.ts'
import { formatDatasetMount } from '../../../contract/kinds/dataset.ts'
import { sessionLimitsOf, userOf } from '../../api/access/actors.ts'
import { awaitTurn } from '../../daemon/event-loop.ts'
import { findTemplate, type FoundTemplate } from '../template/service.ts'
import { storeTemplateCode } from '../template/code.ts'
import { expand, invalidSpec } from '../template/expand.ts'
import { resourceOf } from '../../state/core/references.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import { checkQueue } from '../../state/scheduling/admission.ts'
import { type Size, sizeOfSpec } from '../../state/workloads/limits.ts'
import { checkContainer } from '../../state/settings/policy.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { withDownloads } from '../../api/data/downloads.ts'
import { findSource } from '../../api/workloads/resume/source.ts'
import { withResume } from '../../api/workloads/resume/checks.ts'
import { authorizePut } from '../../api/resources.ts'
import { readSpec, resolveSpec } from '../../api/workloads/submit.ts'
import { graphFields, inheritedBy, readSweep, samplerDocument, trialDocument } from './documents.ts'
import { extremesOf } from './search.ts'
import { trialsToAuthorize } from './session-sweep.ts'
import { checkRunnable } from '../../api/workloads/compute.ts'
import { resolveId } from '../../state/resources/ownership.ts'
import { pinAfter } from './pinned-jobs.ts'
import { withJobScripts, withScriptHint } from '../../api/workloads/job-script/apply.ts'
import { withJobScriptDefault } from '../../migrations/rows/job-scripts.ts'

/** Runs `work`, and passes the pointer of each of its errors through `move`. */
export async function located<T>(move: (pointer: string) => string, work: () => T | Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (!(error instanceof ProblemError) || error.status >= 429 || !(error.errors ?? move(''))) throw error
    const errors = (error.errors ?? [{ pointer: '', message: error.message }]).map((one) => ({
      ...one,
      pointer: move(one.pointer),
    }))
    throw new ProblemError('invalid_spec', undefined, { errors, hint: error.hint })
  }
}

/** The work for one submission. Its methods throw ProblemError, with pointers into their document. */
export class Preparation {
  readonly #deps: ServiceDeps
  readonly #actor: Actor
  readonly #uploads = new Map<string, string>()
  #bytes = 0
  readonly #total = { tasks: 0, bytes: 0 }
  /** Set if the pipeline registers models, which need not exist yet. */
  #registers = false

  constructor(deps: ServiceDeps, actor: Actor) {
    this.#deps = deps
    this.#actor = actor
  }

  /** Replaces every call of a template. `trail` has the templates that led here, the last of which is `caller`. */
  async expand(document: Document, trail: readonly string[] = [], caller?: FoundTemplate): Promise<Document> {
    const refuse = (message: string) => invalidSpec([{ pointer: '/template', message }])
    const { template: ref, type, steps } = document
    if (trail.length > limits.nesting)
      throw refuse(`templates and pipelines are nested more than ${limits.nesting} levels deep`)
    if (ref === undefined && type !== 'template') {
      if (!Array.isArray(steps) || 'errors' in parseSteps(document)) return document
      return mapSteps(document, (step) => this.expand(step, [...trail, ''], caller))
    }
    if (typeof ref !== 'string') throw refuse('expected the name of a template')
    const state = this.#deps.cluster.state()
    const template = await located(
      () => '/template',
      () => findTemplate(this.#actor, state, ref, caller?.owner),
    )
    const name = [template.id, template.version ?? []].flat().join('@')
    if (trail.includes(name))
      throw refuse(`the templates form a cycle: ${[...trail, name].filter(Boolean).join(' calls ')}`)
    const expanded = expand(
      template,
      document,
      (kind, own) => !!resourceOf(state, kind, resolveId(state, kind, `${userOf(this.#actor)}/${own}`)),
    )
    if ((this.#bytes += jsonBytes(expanded)) > 2 * limits.specBytes)
      throw refuse('the templates produce too large a document')
    if (template.directory) expanded.code ??= { upload: await this.#upload(template.directory) }
    await awaitTurn(actorName(this.#actor))
    const result = await this.expand(expanded, [...trail, name], template)
    if (this.#trusts(caller?.editor) && !this.#trusts(template.editor))
      checkConsent(template, document, result)
    return isAction(result.type) ? result : withJobScriptDefault(result, template)
  }

  #trusts(author: string | undefined): boolean {
    return (
      !author ||
      author === userOf(this.#actor) ||
      this.#deps.cluster.state().users.get(author)?.role === 'admin'
    )
  }

  async #upload(directory: string): Promise<string> {
    const sha256 =
      this.#uploads.get(directory) ?? (await storeTemplateCode(this.#deps, this.#actor, directory))
    this.#uploads.set(directory, sha256)
    return sha256
  }

  /** Checks an expanded document, without changing anything. It will be submitted `times` times. */
  async check(document: Document, times = 1): Promise<void> {
    await awaitTurn(actorName(this.#actor))
    if (formOf(document) === 'sweep') return this.#checkSweep(document)
    if (formOf(document) === 'pipeline') return this.#checkPipeline(document)
    const { cluster } = this.#deps
    const owner = userOf(this.#actor)
    const parsed = await readSpec(cluster, this.#actor, document)
    const requested = await withJobScripts(this.#deps, parsed, { input: document, dryRun: true, owner })
    if (requested.interactive)
      throw invalidSpec([{ pointer: '/interactive', message: 'not allowed in a pipeline or a sweep' }])
    const spec = await resolveSpec(
      this.#deps,
      this.#actor,
      this.#registers ? { ...requested, models: undefined } : requested,
    )
    await withResume(this.#deps, this.#actor, spec)
    try {
      checkQueue(cluster.state(), spec)
      checkContainer(cluster.state(), spec, owner)
      checkRunnable(cluster.state(), spec, owner)
    } catch (error) {
      throw withScriptHint(error, spec)
    }
    this.#count(sizeOfSpec(spec), times)
  }

  /** Children stay in memory until their flow ends. Too many would make `checkActive` refuse all work of the owner. */
  #count(size: Size, times: number): void {
    const tasks = 2 * limits.activeTasks
    const bytes = 2 * limits.activeBytes
    this.#total.tasks += size.tasks * times
    this.#total.bytes += size.bytes * times
    if (this.#total.tasks <= tasks && this.#total.bytes <= bytes) return
    const message = `steps and trials are limited to ${tasks} tasks and ${formatBytes(bytes)} of specs in total; use fewer of them`
    throw invalidSpec([{ pointer: '', message }])
  }

  async #checkSweep(document: Document): Promise<void> {
    const sweep = readSweep(document)
    if ((document.sweep as Document).repeat_over && !supportsLevel(this.#deps.cluster.state(), 5))
      throw invalidSpec([
        { pointer: '/sweep/repeat_over', message: 'can be used only when all nodes are upgraded' },
      ])
    for (const values of extremesOf(sweep)) {
      const trial = trialDocument(document, values)
      const unused = Object.keys(values).find((name) => !trial.used.has(name))
      if (unused)
        throw invalidSpec([
          {
            pointer: pointer(['sweep', 'parameters', unused]),
            message: `is not used; write {{${unused}}} in the command`,
          },
        ])
      if (formOf(trial.document) !== 'spec')
        throw invalidSpec([
          { pointer: '/sweep', message: 'cannot be used on a pipeline; add it to one of the steps' },
        ])
      // Each of the two extremes stands for half of the trials.
      await this.check(trial.document, sweep.trials / 2)
    }
    if (sessionLimitsOf(this.#actor))
      for (const trial of trialsToAuthorize(document, sweep)) await this.check(trial, 0)
    if (usesOptuna(sweep))
      await located(
        (at) => `/sweep/sampler${at}`,
        () => this.check(samplerDocument(this.#deps.cluster.state(), document)),
      )
  }

  async #checkPipeline(document: Document): Promise<void> {
    const parsed = parseSteps(document)
    if ('errors' in parsed) throw invalidSpec(parsed.errors)
    const { steps } = parsed
    this.#registers ||= steps.some(({ type }) => type === 'register')
    for (const [index, step] of steps.entries()) {
      const inputs = step.inputs?.filter(({ experiment }) => !step.needs.includes(experiment))
      const base = inheritedBy(step, document)
      const own = {
        ...omitFields(step, graphFields),
        ...(inputs && { inputs }),
        ...(step.needs.includes(step.resume as string) && { resume: undefined }),
      }
      const isInherited = (field = '') => Object.hasOwn(base, field) && !Object.hasOwn(own, field)
      await located(
        (at) => (isInherited(at.split('/')[1]) ? at : `/steps/${index}${at}`),
        () =>
          isAction(step.type) ? this.#checkAction(step, step.type, steps) : this.check(merge(base, own)),
      )
    }
  }

  async #checkAction(step: Step, type: keyof typeof actionSteps, steps: readonly Step[]): Promise<void> {
    const { data, error } = actionSteps[type].safeParse(omitFields(step, [...graphFields, 'name', 'type']))
    if (error) throw invalidSpec(fieldErrors(error, [], actionSteps[type]))
    if (!data.model && !steps.some((other) => other.type === 'register' && step.needs.includes(other.name)))
      throw invalidSpec([
        { pointer: '/needs', message: 'expected a step of the type register, unless "model" is set' },
      ])
    const [kind, ref] =
      'endpoint' in data ? (['endpoint', data.endpoint] as const) : (['model', data.model] as const)
    await authorizePut(this.#deps.cluster, this.#actor, kind, ref, data.team ?? null)
  }

  /** Fetches the code and downloads of a checked document, and fixes its datasets and seed, so that all children get the same. */
  async pin(document: Document, inherited: Document = {}, steps: readonly unknown[] = []): Promise<Document> {
    const deps = this.#deps
    const actor = this.#actor
    const isSweep = formOf(document) === 'sweep'
    const fields = ['code', 'localize_artifacts', 'datasets'].filter(
      (field) => document[field] && !(isSweep && JSON.stringify(document[field]).includes('{{')),
    )
    const storages = merge(inherited, pickFields(document, ['storages']))
    let pinned = isSweep
      ? { ...document, sweep: { seed: randomInt(2 ** 31), ...(document.sweep as Document) } }
      : document
    pinned = await pinAfter(deps, actor, pinned)
    const { resume, name } = document
    // By the time that a child is submitted, the name could mean the flow itself.
    if (typeof resume === 'string' && !resume.includes('{{') && (resume === name || !steps.includes(resume)))
      pinned = { ...pinned, resume: (await findSource(deps.cluster, actor, resume)).row.id }
    if (fields.length) {
      const requested = await readSpec(deps.cluster, actor, {
        name: 'files',
        cluster: 'local',
        command: 'true',
        ...storages,
        ...pickFields(document, fields),
      })
      const spec = await withDownloads(
        deps,
        actor,
        await resolveSpec(deps, actor, { ...requested, roles: {} }),
      )
      pinned = {
        ...pinned,
        ...pickFields(
          { ...spec, ...(spec.datasets && { datasets: spec.datasets.map(formatDatasetMount) }) },
          fields,
        ),
      }
    }
    if (formOf(pinned) !== 'pipeline') return pinned
    const names = (document.steps as Document[]).map((step) => step.name)
    return mapSteps(pinned, (step) => this.pin(step, storages, names))
  }
}

/** A template runs as its caller, so its author could otherwise use the caller's secrets and endpoints. */
function checkConsent({ id, editor }: FoundTemplate, call: Document, result: Document): void {
  if (callsEndpoints(result) && !callsEndpoints(call)) {
    const message = `${id} asks to call your endpoints; if you trust ${editor}, pass --call-endpoints or set "call_endpoints"`
    throw invalidSpec([{ pointer: '/template', message }])
  }
  const named = new Set(secretsIn(call))
  const secret = secretsIn(result).find((name) => !named.has(name) && !name.startsWith(`${editor}/`))
  if (secret === undefined) return
  const message = `${id} asks for the secret ${secret.slice(0, 130)}; if you trust ${editor}, pass it with --secret or in "secrets"`
  throw invalidSpec([{ pointer: '/template', message }])
}

async function mapSteps(
  pipeline: Document,
  change: (step: Document) => Promise<Document>,
): Promise<Document> {
  const steps = []
  for (const [index, step] of (pipeline.steps as Document[]).entries())
    steps.push(
      await located(
        (at) => `/steps/${index}${at}`,
        () => change(step),
      ),
    )
  return { ...pipeline, steps }
}
