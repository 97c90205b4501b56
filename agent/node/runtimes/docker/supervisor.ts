import type Docker from 'dockerode'
import { toolsPath } from '../../../../contract/kernels/kernel.ts'
import type { Bind } from '../../attempt/runtime.ts'
import { supervisorArguments } from '../../environment/grace.ts'
import type { ImageFiles } from './image-files.ts'
import { hostProgram } from '../../environment/tools.ts'

/** Returns the path of an image's Bash, if it has one. Some images have only a symlink to BusyBox there. */
export async function bashOf(files: ImageFiles): Promise<string | undefined> {
  const { found } = await files.resolve('/bin/bash')
  return found?.path.endsWith('/bash') && found.mode & 0o001 ? '/bin/bash' : undefined
}

/**
 * Makes a container run its command under the supervisor, which is one of the tools in `binds`. The image's own Bash is
 * preferred to the host's, because it fits the image's LD_PRELOAD and locales.
 */
export function withSupervisor<T extends Docker.ContainerCreateOptions>(
  spec: T,
  imageBash: string | undefined,
  binds: readonly Bind[],
): T {
  const tools = binds.find(({ target }) => target === toolsPath)
  const bash = tools && (imageBash ? [imageBash] : hostProgram(tools.source, 'bash'))
  if (!bash) return spec
  const supervisor = supervisorArguments(toolsPath, spec.Tty ? 'interactive' : 'container')
  return { ...spec, Entrypoint: [...bash, ...supervisor, ...[spec.Entrypoint ?? []].flat()] }
}
