import type Docker from 'dockerode'
import { type EngineFacts, statusOf } from '../../host/docker-engine.ts'
import { layerOf } from './layer.ts'
import type { Footprint } from '../../host/disk/usage.ts'

/** A field that dockerode's types lack. */
interface Layer {
  readonly SizeRw?: number
}

/** Where a container can hold disk space. Throws when the engine does not answer. */
export async function footprintOf(
  container: Docker.Container,
  facts: EngineFacts,
  abortSignal: AbortSignal,
): Promise<Footprint> {
  const info = await container.inspect({ abortSignal })
  // The engine's own figure adds up file lengths, and so misses `fallocate --keep-size`.
  const upper = await layerOf(info, facts)
  const withSize = { size: true, abortSignal }
  const sources = (type: string) =>
    info.Mounts.filter(({ Type, RW }) => Type === type && RW).map(({ Source }) => Source)
  return {
    folders: [...(upper ? [upper] : []), ...sources('volume')],
    bytes: upper ? 0 : (((await container.inspect(withSize)) as Layer).SizeRw ?? 0),
    mounts: sources('bind'),
    pids: info.State.Running ? await pidsOf(container, abortSignal) : [],
  }
}

async function pidsOf(container: Docker.Container, abortSignal: AbortSignal): Promise<number[]> {
  try {
    // By default, ps reads the command line of every process of the host, and blocks on one that waits for a file server.
    const { Titles, Processes } = (await container.top({ ps_args: '-e -o pid', abortSignal })) as {
      Titles: string[]
      Processes: string[][] | null
    }
    return (Processes ?? []).map((row) => Number(row[Titles.indexOf('PID')]))
  } catch (error) {
    // It has just ended, or the host has no `ps`. Its directories can be measured all the same.
    if (statusOf(error) === undefined) throw error
    return []
  }
}
