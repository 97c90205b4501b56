import { access, constants } from 'node:fs/promises'
import type Docker from 'dockerode'
import type { Footprint } from '../runtime.ts'
import { statusOf } from './engine.ts'

/** Fields that dockerode's types get wrong. The containerd image store reports no directories. */
interface Layer {
  readonly GraphDriver?: { readonly Data?: { readonly UpperDir?: string } | null }
  readonly SizeRw?: number
}

/** Where a container can hold disk space. Throws when the engine does not answer. */
export async function footprintOf(container: Docker.Container, abortSignal: AbortSignal): Promise<Footprint> {
  const info = await container.inspect({ abortSignal })
  const upper = (info as Layer).GraphDriver?.Data?.UpperDir
  // The engine's own figure adds up file lengths, and so misses `fallocate --keep-size`.
  const isReadable =
    upper !== undefined &&
    (await access(upper, constants.R_OK).then(
      () => true,
      () => false,
    ))
  const withSize = { size: true, abortSignal }
  const sources = (type: string) =>
    info.Mounts.filter(({ Type, RW }) => Type === type && RW).map(({ Source }) => Source)
  return {
    folders: [...(isReadable ? [upper] : []), ...sources('volume')],
    bytes: isReadable ? 0 : (((await container.inspect(withSize)) as Layer).SizeRw ?? 0),
    mounts: sources('bind'),
    pids: info.State.Running ? await pidsOf(container) : [],
  }
}

async function pidsOf(container: Docker.Container): Promise<number[]> {
  try {
    const { Titles, Processes } = (await container.top()) as {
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
