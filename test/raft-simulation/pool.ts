import { Worker } from 'node:worker_threads'
import type { RunResult } from './run.ts'

/** The number of seeds per batch. It is small, so that the workers finish at about the same time. */
const AT_ONCE = 8

export interface PoolOptions {
  readonly workers: number
  /** Called for each result. Return true to stop. */
  readonly onResult: (r: RunResult) => boolean
  /** The worker script. Pass one from a copy of the sources to simulate that copy. */
  readonly worker?: URL
}

/** Runs seeds on several threads. A seed's result does not depend on the thread. */
export async function runSeeds(seeds: readonly number[], o: PoolOptions): Promise<void> {
  let next = 0
  let stop = false
  const take = () => {
    const some = stop ? [] : seeds.slice(next, next + AT_ONCE)
    next += some.length
    return some
  }
  const one = async () => {
    const worker = new Worker(o.worker ?? new URL('./worker.ts', import.meta.url))
    try {
      for (let some = take(); some.length > 0; some = take()) {
        for (const r of await ask(worker, some)) if (!stop) stop = o.onResult(r)
      }
    } finally {
      await worker.terminate()
    }
  }
  await Promise.all(Array.from({ length: o.workers }, one))
}

function ask(worker: Worker, seeds: readonly number[]): Promise<RunResult[]> {
  return new Promise((resolve, reject) => {
    worker.removeAllListeners()
    worker.once('message', resolve)
    worker.once('error', reject)
    worker.postMessage(seeds)
  })
}
