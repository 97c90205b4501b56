import { statfsSync } from 'node:fs'
import { floorOf } from '../../../store/space.ts'

/**
 * Returns the free space of the disk with Docker's images as a multiple of its floor, by bytes or inodes. The floor is
 * at most a tenth of the disk, because a small disk could never reach the usual one. Infinity if it cannot be read.
 */
export function freeFloors(directory: string | undefined): number {
  try {
    const { bavail, bsize, blocks, ffree, files } = statfsSync(directory ?? '')
    const floor = Math.min(0.1, floorOf(blocks * bsize) / (blocks * bsize))
    return blocks ? Math.min(bavail / blocks, files ? ffree / files : 1) / floor : Infinity
  } catch {
    return Infinity
  }
}
