// A batch of synchronous file calls on another thread costs a fraction of a promise for each call.
import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import pLimit from 'p-limit'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import type { FileCalls } from './file-worker.ts'

type Name = keyof FileCalls
type Input<N extends Name> = Parameters<FileCalls[N]>[0]
type Result<N extends Name> = ReturnType<FileCalls[N]> | undefined

/** Starting a thread takes as long as handling this many files without one. */
export const filesWithoutThread = 500
const idleMs = 5000
const inTurn = pLimit(4)
const idle = new Map<Worker, NodeJS.Timeout>()

function takeThread(): Worker {
  const worker = [...idle.keys()].at(-1)
  if (!worker) return new Worker(shippedFiles.fileWorker, { execArgv: [] }).on('error', () => undefined)
  clearTimeout(idle.get(worker))
  idle.delete(worker)
  worker.ref()
  return worker
}

/**
 * Runs a call of file-worker.ts for each input, on a thread that does nothing else meanwhile. A call that fails gives
 * undefined. Once this has returned or thrown, the thread no longer uses the caller's descriptors.
 */
export async function runOnThread<N extends Name>(
  name: N,
  inputs: readonly Input<N>[],
  signal?: AbortSignal,
): Promise<Result<N>[]> {
  const worker = takeThread()
  try {
    worker.postMessage({ name, inputs })
    const [results] = (await once(worker, 'message', { signal })) as [Result<N>[]]
    worker.unref()
    idle.set(worker, setTimeout(() => idle.delete(worker) && void worker.terminate(), idleMs).unref())
    return results
  } catch (error) {
    await worker.terminate()
    throw error
  }
}

/** Like `runOnThread`, for short batches, which share a few threads. */
export const runBatch = <N extends Name>(name: N, inputs: readonly Input<N>[]): Promise<Result<N>[]> =>
  inTurn(() => runOnThread(name, inputs))

/** Returns a function whose calls in one turn of the event loop form a batch. Its batches run one at a time. */
export function batched<N extends Name>(name: N): (input: Input<N>) => Promise<Result<N>> {
  let next: { inputs: Input<N>[]; results: Promise<Result<N>[]> } | undefined
  let last: Promise<unknown> | undefined
  const run = async (inputs: Input<N>[]) => {
    await Promise.allSettled([last, new Promise((resolve) => setImmediate(resolve))])
    next = undefined
    return runBatch(name, inputs)
  }
  return (input) => {
    if (!next) {
      const inputs: Input<N>[] = []
      next = { inputs, results: run(inputs) }
      last = next.results
    }
    const index = next.inputs.push(input) - 1
    return next.results.then((results) => results[index])
  }
}
