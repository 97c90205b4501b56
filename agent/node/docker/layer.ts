import { access, chmod, constants } from 'node:fs/promises'
import type Docker from 'dockerode'
import { Header } from 'tar'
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
  const header = new Header({
    path: '/',
    type: 'Directory',
    mode: sticky,
    uid: 0,
    gid: 0,
    size: 0,
    mtime: new Date(),
  })
  const archive = Buffer.alloc(3 * 512)
  header.encode(archive)
  await container.putArchive(archive, { path: '/' }).catch((error: unknown) => {
    if (statusOf(error) === undefined) throw error
  })
}
