import type { RuntimeName } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { type Runtime, StartFailure } from '../attempt/runtime.ts'

/** Returns a stand-in for a runtime that this agent was started without. Every start on it fails with a reason. */
export function missingRuntime(name: RuntimeName): Runtime {
  const failure = () => new StartFailure('runtime_missing', message('start.no_runtime', { runtime: name }))
  return {
    name,
    start: () => Promise.reject(failure()),
    list: () => Promise.resolve([]),
    wait: () => Promise.reject(failure()),
    stop: () => Promise.resolve(),
    remove: () => Promise.resolve(),
    log: async function* () {
      return
    },
  }
}
