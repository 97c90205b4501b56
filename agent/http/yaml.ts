import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import pLimit from 'p-limit'
import { type Actor, limits } from '../../contract/index.ts'
import { UserSlots } from '../api/access/user-slots.ts'
import { invalid } from '../compat/mlflow/errors.ts'
import { shippedFiles } from '../daemon/shipped-files.ts'
import { parseUntrustedJson } from '../../contract/api/untrusted-json.ts'

/** Parses YAML off the main thread, because a few kilobytes of it can take seconds. */
export class YamlParser {
  readonly #turns = new UserSlots(1, 'YAML documents in progress on one agent', limits.requestsPerUser)
  readonly #threads = pLimit(4)
  readonly #seconds: number

  /** `seconds` is the deadline for one document. */
  constructor(seconds = 10) {
    this.#seconds = seconds
  }

  /** Returns the document as JSON data. Throws ProblemError `invalid_request`, `too_large` or `limit_exceeded`. */
  async parse(user: Actor, yaml: string): Promise<unknown> {
    return parseUntrustedJson(
      await this.#turns.run(user, () => this.#threads(() => this.#toJson(yaml))),
      limits.bodyValues,
    )
  }

  async #toJson(yaml: string): Promise<string> {
    const resourceLimits = { maxOldGenerationSizeMb: 256 }
    const worker = new Worker(shippedFiles.yamlWorker, { workerData: yaml, execArgv: [], resourceLimits })
    const signal = AbortSignal.timeout(this.#seconds * 1000)
    try {
      return String((await once(worker, 'message', { signal }))[0])
    } catch (error) {
      const why = signal.aborted ? `parsing took over ${this.#seconds} seconds` : (error as Error).message
      throw invalid(`Invalid YAML: ${why.slice(0, 200)}.`, 'Correct it, or send JSON.')
    } finally {
      // An error just after the deadline has no request left to fail, and must not end the agent.
      await worker.on('error', () => undefined).terminate()
    }
  }
}
