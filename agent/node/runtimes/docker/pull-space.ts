import type Docker from 'dockerode'
import { spareFloors } from '../../../store/space.ts'
import { freeFloors } from '../../host/disk/image-disk.ts'
import { PullError } from './pull.ts'

const measureEveryMs = 50

/**
 * Runs a pull, and ends it before the disk of the images gets low. Otherwise one user's image could close the node for
 * everyone. Throws PullError then. `directory` holds the images.
 */
export async function pullWithinSpace(
  docker: Docker,
  directory: string | undefined,
  pull: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const before = freeFloors(directory)
  const noSpace = new PullError(
    `no space left on device: the image does not fit into ${directory}, a part of which must stay free`,
  )
  const full = new AbortController()
  const measure = () => freeFloors(directory) < spareFloors && full.abort(noSpace)
  const timer = setInterval(measure, measureEveryMs)
  try {
    measure()
    full.signal.throwIfAborted()
    return await pull(full.signal)
  } catch (error) {
    if (!full.signal.aborted) throw error
  } finally {
    clearInterval(timer)
  }
  // containerd retains the parts of cancelled pulls for eight hours. Any prune frees them, also one that matches no image.
  await docker.pruneImages({ filters: { label: ['submarine.matches-nothing'] } }).catch(() => undefined)
  const hasFreedOthers = freeFloors(directory) > Math.max(before + 0.1, spareFloors)
  if (!hasFreedOthers) throw noSpace
  return pullWithinSpace(docker, directory, pull)
}
