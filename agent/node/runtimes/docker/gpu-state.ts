// Runs container/task/gpu-state.mjs in a container, as the task's user and within its limits.
import type Docker from 'dockerode'
import { toolsPath } from '../../../../contract/kernels/kernel.ts'
import type { Bind, GpuStateMove } from '../../attempt/runtime.ts'
import { within } from '../../host/deadline.ts'
import { FrameParser } from './frames.ts'
import { untilBroken } from './hijacked.ts'

/** Images need not have Node.js, so the agent's is mounted. It runs on the host's libraries among the tools. */
export const nodeBind: Bind = { source: process.execPath, target: '/run/submarine/node', readOnly: true }
const command = [
  ...[`${toolsPath}/host/ld.so`, '--library-path', `${toolsPath}/host`],
  ...[nodeBind.target, '--no-warnings', `${toolsPath}/gpu-state.mjs`],
]

/** This covers the start of the helper, and the wait for the kernels that are running. */
const startMs = 40_000
/** A tenth of the published rates. */
const bytesPerMs = 250_000

export interface GpuStateHelper {
  /** Waits for the next step, and returns the helper's process ID. Throws if the step fails or takes longer. */
  next(ms?: number): Promise<number>
  endInput(): void
  [Symbol.dispose](): void
}

export async function startHelper(
  container: Docker.Container,
  args: readonly string[],
): Promise<GpuStateHelper> {
  const start = async () => {
    const exec = await container.exec({
      Cmd: [...command, ...args],
      Env: ['LD_PRELOAD=', 'NODE_OPTIONS=', 'OPENSSL_CONF=/dev/null'],
      WorkingDir: '/',
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
    })
    return exec.start({ hijack: true, stdin: true })
  }
  const stream = await within(startMs, start(), 'the Docker Engine')
  const chunks = untilBroken(stream)[Symbol.asyncIterator]()
  const parser = new FrameParser()
  async function read(): Promise<number> {
    let output = ''
    // The driver's library is the task's own, and can print anything.
    while (output.length < 2000) {
      const chunk = await chunks.next()
      if (chunk.done) break
      for (const { payload } of parser.push(chunk.value)) output += payload.toString()
      const pid = /^ok (\d+)\n/m.exec(output)?.[1]
      if (pid) return Number(pid)
    }
    throw new Error(output.trim().split('\n').at(-1)?.slice(0, 200) || 'the helper was killed')
  }
  return {
    next: (ms = startMs) => within(ms, read(), 'the GPU driver'),
    endInput: () => void stream.end(),
    [Symbol.dispose]: () => void stream.destroy(),
  }
}

/** Throws if the driver fails or hangs. The processes may then be unusable. */
export async function moveGpuState(
  container: Docker.Container,
  { step, pids, bytes }: GpuStateMove,
): Promise<void> {
  if (!pids.length) return
  using helper = await startHelper(container, [step, ...pids.map(String)])
  await helper.next(startMs + bytes / bytesPerMs)
}
