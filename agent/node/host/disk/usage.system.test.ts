import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { allOf, needs } from '../../../../test/setup/needs.ts'
import { measureUsage } from './usage.ts'

const MiB = 1024 ** 2
const map =
  'libc = ctypes.CDLL(None); libc.mmap(None, ctypes.c_size_t(4096), 1, 1, fd, ctypes.c_long(0)); os.close(fd)'
const send = 'a, b = socket.socketpair(); socket.send_fds(a, [b"x"], [fd]); os.close(fd)'

test.for([
  ['open', 'pass', { counted: true, opaque: false }],
  ['mapped', map, { counted: true, opaque: false }],
  ['in flight on a socket', send, { counted: false, opaque: true }],
] as const)(
  "measuring a task's disk usage detects a deleted file that is still %s",
  allOf(needs.root, needs.python),
  async ([, hold, expected]) => {
    const root = await mkdtemp(path.join(os.tmpdir(), 'disk-usage-'))
    const script = `import ctypes, os, socket, time
fd = os.open("a\\rb", os.O_RDWR | os.O_CREAT); os.posix_fallocate(fd, 0, ${8 * MiB}); os.unlink("a\\rb")
${hold}
print(os.getpid(), flush=True); time.sleep(60)`
    const child = spawn('python3', ['-c', script], { cwd: root })
    onTestFinished(() => (child.kill(), rm(root, { recursive: true })))
    const pids = [Number(String(await once(child.stdout, 'data')))]
    const options = { allThreads: true, signal: new AbortController().signal }
    const { files, opaque } = await measureUsage(root, { folders: [], bytes: 0, mounts: [], pids }, options)
    expect({ counted: files >= 8 * MiB, opaque }).toEqual(expected)
  },
)
