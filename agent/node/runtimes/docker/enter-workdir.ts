// The engine enters a container's working directory as root, at the start and for every exec. Inside a host mount, that
// would bypass the modes of the directories above it. Such a container starts in "/", and its user enters the directory.
import type Docker from 'dockerode'
import type { Launch } from '../../attempt/runtime.ts'
import type { ImageFiles } from './image-files.ts'

const workdirLabel = 'submarine.workdir'
const enter = '[ -d "$0" ] || mkdir -p "$0"; cd "$0" && exec "$@"'

const entering = (workdir: string, command: readonly string[]) => [
  '/bin/sh',
  '-c',
  enter,
  workdir,
  ...command,
]

/** Whether the working directory may lead into a host mount. A task cannot replace a top-level directory with a symlink. */
export async function mayLeadToHost(
  { asks, binds }: Launch,
  files: ImageFiles,
  workdir: string,
): Promise<boolean> {
  // A server that squashes root would not let the engine enter a volume.
  if (!(asks.mounts?.length || binds?.some(({ isShared }) => isShared)) || asks.user === 'root') return false
  if (workdir.lastIndexOf('/') > 0 || binds?.some(({ target, isShared }) => isShared && target === workdir))
    return true
  const { path, isComplete } = await files.resolve(workdir)
  return !isComplete || path !== workdir
}

/** Makes a container's command enter the working directory itself. */
export function enteredByUser<T extends Docker.ContainerCreateOptions>(spec: T): T {
  const workdir = spec.WorkingDir ?? '/'
  return {
    ...spec,
    Entrypoint: entering(workdir, [spec.Entrypoint ?? []].flat()),
    WorkingDir: '/',
    Labels: { ...spec.Labels, [workdirLabel]: workdir },
  }
}

/** Returns a command for an exec that runs in the container's working directory. */
export async function inWorkdir(container: Docker.Container, command: string[]): Promise<string[]> {
  const workdir = (await container.inspect()).Config.Labels[workdirLabel]
  return workdir === undefined ? command : entering(workdir, command)
}
