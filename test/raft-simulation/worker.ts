import { parentPort } from 'node:worker_threads'
import { runSeed, type RunResult } from './run.ts'

// An unhandled rejection would crash an agent, so it is a violation.
const unhandled: string[] = []
process.on('unhandledRejection', (e) =>
  unhandled.push(e instanceof Error ? (e.stack ?? e.message) : String(e)),
)

async function run(seed: number): Promise<RunResult> {
  unhandled.length = 0
  const result = await runSeed(seed)
  // Node reports unhandled rejections only after the microtask queue is empty.
  await new Promise((resolve) => setImmediate(resolve))
  const [first] = unhandled
  return first === undefined || result.violation !== undefined
    ? result
    : { ...result, violation: `unhandled rejection: ${first}` }
}

parentPort?.on('message', (seeds: readonly number[]) => {
  void (async () => {
    const results: RunResult[] = []
    for (const seed of seeds) results.push(await run(seed))
    parentPort?.postMessage(results)
  })()
})
