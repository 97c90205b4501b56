import type Docker from 'dockerode'
import { ask } from '../../host/tool.ts'

/**
 * Writes the engine's images to disk. The engine does not do that, so after a power failure it would run a new image
 * whose files are empty. Errors are ignored, because the agent may have no access to the engine's directories.
 */
export async function flushImages(docker: Docker): Promise<void> {
  const { DockerRootDir } = (await docker.info()) as { DockerRootDir: string }
  await ask('sync', ['--file-system', DockerRootDir, '/var/lib/containerd'], 600_000).catch(() => undefined)
}
