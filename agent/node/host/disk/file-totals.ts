import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { FileTotals } from '../../../state/state.ts'
import { inodeBytes } from '../../../state/tasks/unsaved.ts'

/** Counts the files and symlinks below directories, at any depth, and their bytes. */
export async function measure(directories: readonly string[], signal: AbortSignal): Promise<FileTotals> {
  if (!directories.length) return { files: 0, bytes: 0 }
  const words = [...directories, '-xdev', '-printf', '%y %s %b %n\\n']
  const child = spawn('find', words, { stdio: ['ignore', 'pipe', 'ignore'], signal })
  const totals = { files: 0, bytes: 0 }
  let others = 0
  createInterface(child.stdout).on('line', (line) => {
    const [, size = 0, blocks = 0, links = 1] = line.split(' ').map(Number)
    if (!/^[fl]/.test(line)) return void others++
    totals.files++
    totals.bytes += chargedBytes(size, blocks, links)
  })
  const [code] = (await once(child, 'close')) as [number | null]
  // Directories and pipes use inodes too. An ordinary number of them is free.
  totals.bytes += Math.max(0, others - totals.files - 100) * inodeBytes
  return code === 0 ? totals : { ...totals, files: totals.files + 1 }
}

/** A file counts with its size, unless it is sparse or holds blocks beyond its end. Hard links share that. */
export const chargedBytes = (size: number, blocks: number, links: number) =>
  Math.ceil((Math.abs(blocks * 512 - size) < inodeBytes ? size : blocks * 512) / Math.max(1, links))
