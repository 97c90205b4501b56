import type { Model, Operation } from './model.ts'

/** A client's request. Each value is written only once, so a read identifies the write that it saw. */
export type KeyValueInput =
  | { readonly kind: 'get'; readonly key: string }
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  /** Writes only if the current value is `expect` (null for none), or if the current version is `version`. */
  | { readonly kind: 'cas'; readonly key: string; readonly expect: string | null; readonly value: string }
  | { readonly kind: 'cas'; readonly key: string; readonly version: number; readonly value: string }
  | { readonly kind: 'delete'; readonly key: string }

/** The response. If the store has versions, `version` increases with each change of a key. */
export interface KeyValueOutput {
  /** The value that a get returned, or null for none. */
  readonly value?: string | null
  /** Whether a cas wrote its value, or a delete found one. */
  readonly done?: boolean
  readonly version?: number
}

export interface KeyValueState {
  readonly value: string | null
  readonly version: number
  /** False after a write with an unknown version. `version` is then a lower bound. */
  readonly exact: boolean
}

const absent: KeyValueState = { value: null, version: 0, exact: false }

/** Registers by key, with or without versions. */
export function keyValueModel(
  initial: (key: string) => KeyValueState = () => absent,
): Model<KeyValueState, KeyValueInput, KeyValueOutput> {
  return {
    name: 'key',
    keyOf: ({ key }) => key,
    initial,
    step,
    infer,
    identify: (state) => `${state.exact ? '=' : '>'}${state.version}${show(state.value)}`,
    describe,
    describeState: ({ value, version, exact }) =>
      exact ? `${show(value)} at version ${version}` : show(value),
  }
}

/** Replaces the value of every unanswered write that no client read, because such values are interchangeable. */
const unseen = '(unseen)'

/**
 * If a client read the value of an unanswered write, treats the write as answered by then, with the observed version.
 * If no operation read or expected the value, replaces it with `unseen`.
 */
function infer(operations: readonly KeyValueOperation[]): KeyValueOperation[] {
  const writers = Map.groupBy(
    operations.filter(({ input }) => 'value' in input),
    ({ input }) => (input as { value: string }).value,
  )
  const named = new Set(operations.map(({ input }) => ('expect' in input ? input.expect : null)))
  const seen = sightings(operations)
  return operations.map((operation) => {
    const { input, output, call } = operation
    if (output !== undefined || !('value' in input) || writers.get(input.value)?.length !== 1)
      return operation
    const sight = seen.get(input.value)
    if (!sight)
      return named.has(input.value) ? operation : { ...operation, input: { ...input, value: unseen } }
    if (sight.first < call) return operation
    const { version } = sight
    return { ...operation, output: { done: true, ...(version && { version }) }, return: sight.first }
  })
}

type KeyValueOperation = Operation<KeyValueInput, KeyValueOutput>

/** Returns the time at which each value was first observed, and its version. */
function sightings(
  operations: readonly KeyValueOperation[],
): Map<string, { first: number; version?: number }> {
  const seen = new Map<string, { first: number; version?: number }>()
  for (const { input, output, return: end } of operations) {
    const overwrote = input.kind === 'cas' && 'expect' in input && output?.done ? input.expect : null
    const value = input.kind === 'get' ? output?.value : overwrote
    if (typeof value !== 'string') continue
    const version = (input.kind === 'get' ? output?.version : undefined) ?? seen.get(value)?.version
    seen.set(value, { first: Math.min(end, seen.get(value)?.first ?? Infinity), ...(version && { version }) })
  }
  return seen
}

function step(
  state: KeyValueState,
  input: KeyValueInput,
  output: KeyValueOutput | undefined,
): KeyValueState | undefined {
  switch (input.kind) {
    case 'get':
      return output ? read(state, output) : undefined
    case 'put':
      return write(state, input.value, output)
    case 'cas':
      return swap(state, input, output)
    case 'delete': {
      const exists = state.value !== null
      if (output && output.done !== undefined && output.done !== exists) return undefined
      if (exists) return write(state, null, output)
      return output ? state : undefined
    }
  }
}

function read(state: KeyValueState, { value = null, version }: KeyValueOutput): KeyValueState | undefined {
  if (value !== state.value) return undefined
  if (version === undefined) return state
  if (state.exact ? version !== state.version : version < state.version) return undefined
  return { value, version, exact: true }
}

function write(
  state: KeyValueState,
  value: string | null,
  output: KeyValueOutput | undefined,
): KeyValueState | undefined {
  const { version } = output ?? {}
  if (version === undefined) return { value, version: state.version + 1, exact: false }
  return version > state.version ? { value, version, exact: true } : undefined
}

function swap(
  state: KeyValueState,
  input: Extract<KeyValueInput, { kind: 'cas' }>,
  output: KeyValueOutput | undefined,
): KeyValueState | undefined {
  const matches = 'version' in input ? versionMayBe(state, input.version) : state.value === input.expect
  const done = output ? output.done === true : true
  if (done) return matches ? write(state, input.value, output) : undefined
  // If the current version is unknown, either result is possible.
  return matches && !('version' in input && !state.exact) ? undefined : state
}

const versionMayBe = (state: KeyValueState, version: number) =>
  state.exact ? version === state.version : version >= state.version

function describe(input: KeyValueInput, output: KeyValueOutput | undefined): string {
  const version = output?.version === undefined ? '' : ` at version ${output.version}`
  const end = (text: string) => (output ? ` → ${text}${version}` : ' → ?')
  switch (input.kind) {
    case 'get':
      return `get${end(show(output?.value ?? null))}`
    case 'put':
      return `put ${show(input.value)}${end('ok')}`
    case 'cas': {
      const over = 'version' in input ? `version ${input.version}` : show(input.expect)
      return `write ${show(input.value)} over ${over}${end(output?.done ? 'ok' : 'refused')}`
    }
    case 'delete':
      return `delete${end(output?.done === false ? 'nothing there' : 'ok')}`
  }
}

const show = (value: string | null) => (value === null ? 'nothing' : JSON.stringify(value))
