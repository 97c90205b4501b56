import type { Reason } from '../../../contract/api/reason.ts'
import type { Experiment } from '../../../contract/api/objects.ts'
import type { ProblemError } from '../../../contract/api/problem.ts'
import type { Document } from '../../../contract/flows/document.ts'
import { withPendingCode } from '../../../contract/kernels/pending-code.ts'
import type { Explanation } from '../../../contract/workload/scheduling.ts'
import { rerunInput } from '../../../contract/workload/spec-to-input.ts'
import { type ExperimentInput, type ExperimentSpec, parseSpec } from '../../../contract/workload/spec.ts'
import { type Api, newKey, problemFrom } from '../../api/client.ts'
import { downloadsOf } from '../../api/downloads.ts'
import { t } from '../../messages/new-experiment.ts'
import type { Drafts } from '../../state/drafts.ts'
import type { Uploads } from '../../state/uploads.svelte.ts'
import type { Help } from '../../ui/yaml/schema.ts'
import { droppedFolder, type PickedFolder } from './folder.ts'
import { emptyForm, type FormValues, fromInput, fromPartial, toInput } from './form.ts'
import { type PlacedErrors, placeErrors } from './form-errors.ts'
import { errorsOf, patched, readSpec, withoutPin } from './spec-text.ts'
import { uploadCode } from './upload-code.ts'
import { proposedCommand, proposedName } from './proposals.ts'
import { explain } from './explain.ts'
import { applyRemedy } from './remedies.ts'
import { withoutAccess } from './without-access.ts'

/** A placeholder for the digest of a directory that is uploaded at submission. */
const notYetUploaded = '0'.repeat(64)
const noErrors: PlacedErrors = { fields: {}, rest: [] }

/** Holds the state of the new experiment form, and validates and submits it. */
export class NewExperiment {
  readonly #api: Api
  readonly #uploads: Uploads
  /** The same key until something changes: submitting twice by accident makes one experiment. */
  #key = newKey()
  #submitted = ''
  values = $state<FormValues>(emptyForm())
  folder = $state.raw<PickedFolder>()
  #busy = $state<'upload' | 'submit' | 'check'>()
  /** Bytes fetched so far, while the cluster downloads a URL. */
  fetched = $state<number>()
  /** Files found so far, while a dropped directory is read. */
  found = $state<number>()
  readonly #left = new AbortController()
  #errors = $state.raw<PlacedErrors>(noErrors)
  #problem = $state.raw<ProblemError>()
  #plan = $state.raw<Explanation | null>()
  /** The roles that `plan` is for, with the cluster's defaults. */
  plannedRoles = $state.raw<ExperimentSpec['roles']>({})
  /** Says which jobs the planned one would resume or read. */
  sourceNotes = $state.raw<readonly Reason[]>([])
  /** Whether the form changed during a dry run, which must then be repeated. */
  #isOutdated = false
  #text = $state('')
  #begun = $state(false)
  #help = $state.raw<Help>()
  /** The form's value when it was last synchronised with the YAML. */
  #previousInput: ExperimentInput | undefined
  #demo = $state.raw<FormValues>()
  readonly #drafts: Drafts
  /** The previous content, for undo. */
  #replaced = $state.raw<{ readonly text: string; readonly folder: PickedFolder | undefined }>()
  #isDraft = $state(false)
  /** Set if the form is a copy of another user's experiment. */
  author = $state<string>()
  #proposed = { name: '', command: '' }

  constructor(api: Api, uploads: Uploads, drafts: Drafts) {
    this.#api = api
    this.#uploads = uploads
    this.#drafts = drafts
  }

  get busy() {
    return this.#busy
  }
  get errors(): PlacedErrors {
    return this.#errors
  }
  get problem(): ProblemError | undefined {
    return this.#problem
  }
  /**
   * The placement from the last dry run, until the form changes. Null means that the experiment fits, with no
   * further details.
   */
  get plan(): Explanation | null | undefined {
    return this.#plan
  }
  /** The spec as text, which holds more than the form can show. */
  get text(): string {
    return this.#text
  }
  get help(): Help | undefined {
    return this.#help
  }
  readonly written = $derived(readSpec(this.#text))
  /** The errors to show. An untouched form shows none. */
  readonly marks = $derived(this.#begun ? this.written.faults : [])
  get hasDemo(): boolean {
    return this.#demo !== undefined
  }
  /** Whether the YAML parses, so that form changes can be written to it. */
  get isReadable(): boolean {
    return this.written.input !== undefined
  }
  get canUndo(): boolean {
    return this.#replaced !== undefined
  }
  /** Whether the user has not entered anything yet. */
  get isEmpty(): boolean {
    return !this.#begun && !this.folder && JSON.stringify(this.values) === JSON.stringify(emptyForm())
  }
  /** Whether the content was restored from a draft. */
  get isDraft(): boolean {
    return this.#isDraft
  }
  /** A draft cannot store a directory, so the user must choose it again, or remove it. */
  get lacksDirectory(): boolean {
    return !this.folder && this.values.code?.upload === notYetUploaded
  }
  readonly #formInput = $derived(toInput(this.values, this.folder ? notYetUploaded : undefined))

  /** Writes form changes to the YAML. */
  tellText(): void {
    const formInput = this.#formInput
    const before = this.#previousInput ?? {}
    this.#previousInput = formInput
    if (JSON.stringify(before) !== JSON.stringify(formInput))
      this.#text = patched(this.#text, before, formInput)
  }

  /** Handles an edit of the YAML, and updates the form. */
  type(text: string): void {
    this.#text = text
    this.#begun = true
    this.touched()
    const before = this.values.code
    this.#show()
    const { code } = this.values
    const isMoved = code?.url !== before?.url || code?.ref !== before?.ref
    if (code?.url !== undefined && code.upload && code.upload === before?.upload && isMoved) {
      this.#text = withoutPin(text)
      this.#show()
    }
  }

  /** Uses a dropped directory as the code. */
  async readDirectory(directory: FileSystemDirectoryEntry): Promise<void> {
    if (this.found !== undefined) return
    this.found = 0
    const onFile = () => this.found !== undefined && this.found++
    this.useFolder(await droppedFolder(directory, onFile).finally(() => (this.found = undefined)))
  }

  /** Uses a directory as the code, and proposes the name and the command unless the user has typed them. */
  useFolder(folder: PickedFolder | undefined): void {
    this.folder = folder
    this.values.code = null
    const proposed = {
      name: proposedName(folder?.name ?? ''),
      command: folder ? proposedCommand(folder) : '',
    }
    for (const key of ['name', 'command'] as const)
      if (['', this.#proposed[key]].includes(this.values[key])) this.values[key] = proposed[key]
    this.#proposed = proposed
    this.touched()
  }

  /** Stops a download, so that nothing is submitted after the user has left the page. */
  close(): void {
    this.#left.abort()
  }

  /** Updates the form from the YAML, as far as it can be parsed. */
  #show(): void {
    const { input, faults } = this.written
    if (input === undefined) return
    const values = (faults.length ? undefined : fromInput(input)) ?? fromPartial(input)
    if (this.folder && values.code?.upload !== notYetUploaded) this.folder = undefined
    this.values = this.folder ? { ...values, code: null } : values
    this.#previousInput = this.#formInput
  }

  /** The API's own schema, for help while typing. */
  async findHelp(): Promise<void> {
    const found = await this.#api.call('openapi.get', {}).catch(() => undefined)
    const { schemas } = (found?.['components'] ?? {}) as { schemas?: Help['named'] }
    if (schemas) this.#help = { root: schemas['ExperimentInput'] ?? {}, named: schemas }
  }

  /** Only an agent in demo mode has the file; anything else means there is no demo. */
  async findDemo(): Promise<void> {
    try {
      const response = await fetch('/demo.json')
      const found: unknown = response.ok ? await response.json() : undefined
      if (typeof found === 'object' && found && 'spec' in found) this.#demo = fromInput(found.spec)
    } catch {
      // No demo.
    }
  }

  fillDemo(): void {
    if (this.#demo) this.#replace(structuredClone(this.#demo))
  }

  startAnew(): void {
    this.#isDraft = false
    this.#begun = false
    this.#replace(emptyForm())
    this.#errors = noErrors
    this.#drafts.forget()
  }

  #replace(values: FormValues): void {
    this.#replaced = { text: this.#text, folder: this.folder }
    this.#fill(values)
  }

  undo(): void {
    if (!this.#replaced) return
    const { text, folder } = this.#replaced
    this.#replaced = undefined
    this.#put(text, folder)
  }

  #put(text: string, directory?: PickedFolder): void {
    this.folder = directory
    this.#text = text
    this.#show()
    this.touched()
  }

  /** Restores the saved draft. Returns false if there is none. */
  resume(): boolean {
    const text = this.#drafts.read()
    if (text === undefined) return false
    this.#put(text)
    this.#isDraft = true
    return true
  }

  /** Saves the content as a draft. */
  keep(): void {
    if (!this.isEmpty) this.#drafts.keep(this.#text)
  }

  /** Prefills a copy of an experiment for `user`. `fix` is the index of one of its remedies. */
  async fillFrom(experiment: string, user: string | undefined, fix?: number): Promise<void> {
    try {
      const value = await this.#api.call('experiments.get', { params: { experiment } })
      // Only the CLI can attach to an interactive experiment.
      const { interactive: _, ...spec } = value.spec
      const input = value.tasks.length
        ? rerunInput({ ...value, spec })
        : { ...(await this.#api.call('experiments.document', { params: { experiment } })), rerun: value.id }
      this.author = [value.owner, value.handed_over_from].find((name) => name && name !== user)
      this.beginWith(this.author ? withoutAccess(input) : input)
      applyRemedy(this.values, explain(value)?.remedies?.[fix ?? -1])
    } catch (error) {
      this.#problem = problemFrom(error)
    }
  }

  /** Prefills a job that resumes `experiment`. */
  async fillContinuation(experiment: string): Promise<void> {
    try {
      const { spec } = await this.#api.call('experiments.continuation', { params: { experiment }, body: {} })
      this.beginWith(spec)
    } catch (error) {
      this.#problem = problemFrom(error)
    }
  }

  /** Prefills a request for one GPU on `node`, or for one MIG instance with profile `mig`. */
  fillNode(node: string, mig = ''): void {
    const gpu = mig ? { count: 1, mig } : 1
    this.#put(patched('', {}, { resources: { gpu }, constraints: [`node = ${node}`] }))
  }

  /** Prefills the form from a spec. */
  beginWith(input: Document): void {
    this.#put(patched('', {}, input))
  }

  #fill(values: FormValues): void {
    // Discard the previous YAML.
    this.#text = ''
    this.#previousInput = undefined
    this.values = values
    this.folder = undefined
    this.touched()
  }

  /** Discards the last dry-run result after an edit. */
  touched(): void {
    this.#plan = undefined
    this.#problem = undefined
  }

  /** Does a dry run. Nothing is uploaded or started. */
  async check(): Promise<void> {
    let requestedText: string | undefined
    await this.#run('check', async () => {
      if (!this.#readable()) return
      const body = { ...this.#input }
      if (this.folder) delete body.code
      requestedText = this.#text
      const files = new Map(this.folder?.entries.map(({ path, file }) => [path, () => file.text()]))
      const {
        plan = null,
        spec,
        source_notes = [],
      } = await this.#api.call('experiments.create', {
        body: this.folder ? await withPendingCode(body, files) : body,
        query: { dry_run: '1' },
      })
      if (this.#text !== requestedText) return
      this.#plan = plan
      this.plannedRoles = spec.roles
      this.sourceNotes = source_notes
    })
    // Discard the result if the user edited the spec during the request.
    if (requestedText !== undefined && this.#text !== requestedText) this.touched()
    if (!this.#isOutdated) return
    this.#isOutdated = false
    await this.checkQuietly()
  }

  /** Does a dry run while the user types, but only if the spec is valid. */
  async checkQuietly(): Promise<void> {
    if (this.busy === 'check') this.#isOutdated = true
    else if (!this.busy && this.written.faults.length === 0 && this.#text) await this.check()
  }

  /** Submits the experiment. Returns undefined on failure, and the form shows the errors. */
  async submit(): Promise<Experiment | undefined> {
    return this.#run('submit', async () => {
      if (!this.#readable()) return undefined
      const input = this.#input
      const upload = this.folder && (await this.#upload(this.folder))
      // The user cancelled the upload.
      if (this.folder && !upload) return undefined
      const body = { ...input, ...(await this.#download(input)), ...(upload ? { code: { upload } } : {}) }
      const text = JSON.stringify(body)
      if (text !== this.#submitted) this.#key = newKey()
      this.#submitted = text
      const created = await this.#api.call('experiments.create', {
        body,
        headers: { 'idempotency-key': this.#key },
      })
      this.#drafts.forget()
      return created
    })
  }

  /** The contract's own validator runs here too: most mistakes show without asking the server. */
  #readable(): boolean {
    this.#begun = true
    this.tellText()
    const { input, faults } = this.written
    if (input === undefined) {
      const lineOf = (at: number) => this.#text.slice(0, at).split('\n').length
      this.#errors = {
        fields: {},
        rest: faults.map(({ from, message }) => ({ pointer: t.line(lineOf(from)), message })),
      }
      return false
    }
    const lacking = this.lacksDirectory ? [{ pointer: '/code', message: t.chooseAgain }] : []
    this.#errors = placeErrors([...errorsOf(input), ...lacking], this.values.roles !== null)
    return faults.length + lacking.length === 0
  }

  get #input(): ExperimentInput {
    return this.written.input as ExperimentInput
  }

  async #upload({ name, entries, directories, bytes, record }: PickedFolder): Promise<string | undefined> {
    this.#busy = 'upload'
    const sha256 = await this.#uploads.run(name, bytes + (record?.file.size ?? 0), (_, tools) =>
      uploadCode(entries.concat(record ?? []), tools, directories),
    )
    this.#busy = 'submit'
    return sha256
  }

  async #download(input: ExperimentInput): Promise<Partial<ExperimentInput>> {
    const parsed = parseSpec(input)
    if ('errors' in parsed) return {}
    const progress = { signal: this.#left.signal, onBytes: (total: number) => (this.fetched = total) }
    return downloadsOf(this.#api, parsed.spec, progress).finally(() => (this.fetched = undefined))
  }

  async #run<T>(kind: 'submit' | 'check', work: () => Promise<T>): Promise<T | undefined> {
    this.#busy = kind
    this.#problem = undefined
    this.#plan = undefined
    try {
      return await work()
    } catch (error) {
      this.#problem = problemFrom(error)
      if (this.#problem.errors) this.#errors = placeErrors(this.#problem.errors, this.values.roles !== null)
      return undefined
    } finally {
      this.#busy = undefined
    }
  }
}
