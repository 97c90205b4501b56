import type { Operation } from './model.ts'

/** An operation in progress. Call exactly one of these methods, once. */
export interface UnderWay<Output> {
  answered(output: Output): void
  /** The operation did not and will not run, so it is removed from the history. */
  refused(): void
  /** The outcome is unknown. */
  unknown(): void
}

export interface HistoryRecorder<Input, Output> {
  call(client: number | string, input: Input): UnderWay<Output>
  /** Returns the history so far. Operations in progress count as unanswered. */
  operations(): Operation<Input, Output>[]
}

/** Records client operations on a logical clock, which is exact if all clients share one process. */
export function recordHistory<Input, Output>(): HistoryRecorder<Input, Output> {
  let now = 0
  const records = new Set<{
    client: number | string
    input: Input
    call: number
    output?: Output
    end?: number
  }>()
  return {
    call(client, input) {
      const record: Parameters<typeof records.add>[0] = { client, input, call: ++now }
      records.add(record)
      let ended = false
      const end = (how: () => void) => {
        if (ended) throw new Error(`an operation of ${client} ended twice`)
        ended = true
        how()
      }
      return {
        answered: (output) =>
          end(() => {
            if (output === undefined) throw new TypeError('an answered operation needs an output')
            record.output = output
            record.end = ++now
          }),
        refused: () => end(() => records.delete(record)),
        unknown: () => end(() => undefined),
      }
    },
    operations: () =>
      [...records].map(({ client, input, call, output, end = Infinity }) => ({
        client,
        input,
        output,
        call,
        return: end,
      })),
  }
}
