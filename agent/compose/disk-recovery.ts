import { join } from 'node:path'
import type { Logger } from 'pino'
import { identityIn } from '../store/data-directory/data-folder.ts'
import { isPresent, readLayout } from '../store/data-directory/store-directory.ts'
import { recoverDisk } from '../node/watch/disk-recovery.ts'
import { DockerEngine } from '../node/host/docker-engine.ts'
import { DockerRuntime } from '../node/runtimes/docker/runtime.ts'
import { ProcessRuntime } from '../node/runtimes/process/runtime.ts'
import type { AgentOptions } from '../daemon/options.ts'

/** Resolves when the agent can write to its data directory. Runs before any other part, because they all write. */
export async function awaitWritableDisk(
  options: AgentOptions,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  const { data, docker, dockerSocket, processRuntime, diskFloor } = options
  const runtimes = async () => {
    const { cluster, node, formerly = [] } = await identityIn(data)
    const containers = { owner: { cluster, node }, formerly, defaultImage: null }
    return [
      ...(docker ? [new DockerRuntime({ engine: new DockerEngine(dockerSocket), ...containers })] : []),
      ...(processRuntime ? [new ProcessRuntime({ folder: join(data, 'processes') })] : []),
    ]
  }
  const { store } = await readLayout(data)
  const storeDir = store && (await isPresent(store)) ? store.path : data
  return recoverDisk({ dataDir: data, storeDir, runtimes, floor: diskFloor, log, signal })
}
