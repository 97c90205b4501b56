import type { Ours } from '../host/detect/processes.ts'
import { readJson } from '../host/files.ts'
import { filesIn, type Running } from './process/folder.ts'
import type { Found, Runtime } from '../attempt/runtime.ts'

/** Returns the cluster's containers and processes on the host. Throws if an engine does not respond. */
export async function oursOn(runtimes: readonly Pick<Runtime, 'name' | 'list'>[]): Promise<Ours> {
  const containers = new Map<string, string>()
  const leaders = new Map<number, string>()
  for (const runtime of runtimes)
    for (const found of await runtime.list()) {
      if (found.exit) continue
      if (runtime.name === 'docker') containers.set(found.handle, found.task)
      const leader = runtime.name === 'process' ? await leaderOf(found) : undefined
      if (leader !== undefined) leaders.set(leader, found.task)
    }
  return { containers, leaders }
}

async function leaderOf({ handle }: Found): Promise<number | undefined> {
  const running = (await readJson(filesIn(handle).running)) as Running | undefined
  return running?.leader?.pid
}
