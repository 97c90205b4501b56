/** One client operation. `call` and `return` are the times of its request and response, on a shared clock. */
export interface Operation<Input, Output> {
  readonly client: number | string
  readonly input: Input
  /** Undefined: no answer came, so it may have run at any time after its call, or never. */
  readonly output: Output | undefined
  readonly call: number
  /** Infinity if and only if `output` is undefined, because an abandoned operation may still run later. */
  readonly return: number
}

/** The sequential specification of an object. */
export interface Model<State, Input, Output> {
  readonly name: string
  /** Keys are independent, so each is checked separately. */
  keyOf(input: Input): string
  initial(key: string): State
  /**
   * Returns the state after the operation, or undefined if `output` is impossible. For an unanswered operation,
   * undefined means that it has no effect, which is the same as never running.
   */
  step(state: State, input: Input, output: Output | undefined): State | undefined
  /** Returns a string that uniquely identifies the state. */
  identify(state: State): string
  /** Narrows the search by filling in results that other responses imply. Must not change which orders are valid. */
  infer?(operations: readonly Operation<Input, Output>[]): readonly Operation<Input, Output>[]
  describe(input: Input, output: Output | undefined): string
  describeState(state: State): string
}
