// The worker thread of file-threads.ts. It imports nothing of the agent, so that it starts quickly and stays small.
// Only the ordinary case is handled here. After any other, the caller takes the general path, which reports the cause.
import { createHash, hash } from 'node:crypto'
import * as fs from 'node:fs'
import { parentPort } from 'node:worker_threads'

/** The bytes of a host path as Latin-1 text, which is cheaper to send than a Buffer. */
type HostPath = string

interface SmallRead extends Pick<fs.BigIntStats, 'ino' | 'size' | 'mtimeNs' | 'ctimeNs'> {
  readonly at: HostPath
  readonly flush: boolean
}

interface SmallWrite {
  readonly at: HostPath
  readonly content: Uint8Array
  readonly sha256: string | undefined
  readonly mode: number
  readonly seconds: string
}

interface AppendedFile {
  readonly fd: number
  /** The size of the earlier version, where the new part starts, and the size now, in bytes. */
  readonly known: number
  readonly from: number
  readonly bytes: number
}

const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants
const zeroPage = Buffer.alloc(4096)

function stat(at: HostPath) {
  const stats = fs.lstatSync(Buffer.from(at, 'latin1'), { bigint: true })
  const { dev, ino, mode, nlink, uid, size, blocks, mtimeNs, ctimeNs, ctimeMs, birthtimeMs } = stats
  if (!stats.isFile() && !stats.isDirectory()) return undefined
  return { dev, ino, mode, nlink, uid, size, blocks, mtimeNs, ctimeNs, ctimeMs, birthtimeMs }
}

function read(file: SmallRead): { content: Uint8Array; sha256: string } | undefined {
  // The task may have swapped the file for a symlink or a pipe.
  const fd = fs.openSync(Buffer.from(file.at, 'latin1'), O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
  try {
    if (file.flush) fs.fdatasyncSync(fd)
    const content = Buffer.allocUnsafeSlow(Number(file.size))
    if (fs.readSync(fd, content, 0, content.length, 0) !== content.length) return undefined
    const now = fs.fstatSync(fd, { bigint: true })
    const isSame = (['ino', 'size', 'mtimeNs', 'ctimeNs'] as const).every((key) => now[key] === file[key])
    return isSame ? { content, sha256: hash('sha256', content) } : undefined
  } finally {
    fs.closeSync(fd)
  }
}

function write({ at, content, sha256, mode, seconds }: SmallWrite): true | undefined {
  if (hash('sha256', content) !== sha256 || mayHaveHoles(content)) return undefined
  const fd = fs.openSync(Buffer.from(at, 'latin1'), 'wx', 0o600)
  try {
    fs.writeFileSync(fd, content)
    fs.fchmodSync(fd, mode)
    fs.futimesSync(fd, seconds, seconds)
    return true
  } finally {
    fs.closeSync(fd)
  }
}

function mayHaveHoles(content: Uint8Array): boolean {
  for (let at = 0; at + zeroPage.length <= content.length; at += 16 * zeroPage.length)
    if (zeroPage.compare(content, at, at + zeroPage.length) === 0) return true
  return false
}

/** The three digests come from one read, so they agree with each other even if the file changes. */
function digestAppended({ fd, known, from, bytes }: AppendedFile) {
  const block = Buffer.allocUnsafe(256 * 1024)
  const whole = createHash('sha256')
  const part = createHash('sha256')
  let earlier = ''
  for (let at = 0; at < bytes;) {
    const length = fs.readSync(fd, block, 0, Math.min(block.length, (at < known ? known : bytes) - at), at)
    if (!length) return undefined
    whole.update(block.subarray(0, length))
    part.update(block.subarray(Math.max(0, from - at), length))
    at += length
    if (at === known) earlier = whole.copy().digest('hex')
  }
  return { earlier, part: part.digest('hex'), whole: whole.digest('hex') }
}

const calls = { stat, read, write, digestAppended }
export type FileCalls = typeof calls

parentPort?.on('message', ({ name, inputs }: { name: keyof FileCalls; inputs: never[] }) => {
  const results = inputs.map((input) => {
    try {
      return calls[name](input)
    } catch {
      return undefined
    }
  })
  parentPort?.postMessage(results)
})
