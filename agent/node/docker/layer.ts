import { access, chmod, constants } from 'node:fs/promises'
import type Docker from 'dockerode'
import { tarArchive } from '../../../contract/trees/tar-writer.ts'
import { statusOf } from './engine.ts'

/** Returns the host directory of a container's writable layer, if the engine names one and the agent can read it. */
export async function layerOf(info: Docker.ContainerInspectInfo): Promise<string | undefined> {
  // The containerd image store reports no directories, which dockerode's types do not allow for.
  const upper = (info as { GraphDriver?: { Data?: { UpperDir?: string } | null } }).GraphDriver?.Data
    ?.UpperDir
  if (upper === undefined) return undefined
  return access(upper, constants.R_OK).then(
    () => upper,
    () => undefined,
  )
}

/** Like /tmp: anyone can add an entry, and cannot replace those of the image. */
const sticky = 0o1777

/** Lets the user of a container that has not started create entries in /. Scripts in /code often use `../data`. */
export async function openRoot(container: Docker.Container): Promise<void> {
  const layer = await layerOf(await container.inspect())
  if (
    layer &&
    (await chmod(layer, sticky).then(
      () => true,
      () => false,
    ))
  )
    return
  // This way works with any storage driver, but makes the engine mount the container once more.
  const archive = tarArchive([{ path: '/', type: 'Directory', mode: sticky, mtime: new Date() }])
  await container.putArchive(archive, { path: '/' }).catch((error: unknown) => {
    if (statusOf(error) === undefined) throw error
  })
}
