// Moves the GPU state of processes to host memory and back, with the checkpoint calls of NVIDIA's driver API.
// It runs inside the task's container, because the driver's calls can hang across PID namespaces (cuda-checkpoint#26).
//
//   gpu-state.mjs save|restore PID…   Both continue the work of an interrupted call.
//   gpu-state.mjs test                Fills GPU memory, and compares it when the input ends.
//
// Each step prints "ok PID" with its own process ID, or the cause of its failure.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { dlopen } from 'node:ffi'
import { readFileSync, readlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'

/** The values of CUprocessState. */
const running = 0
const locked = 1
const checkpointed = 2
/** A lock waits this long for the work that is queued on the GPU. */
const lockMs = 20_000

const typeOf = (value) => ({ number: 'i32', bigint: 'u64' })[typeof value] ?? 'pointer'

/** Returns a function that calls the driver, and throws unless it returns CUDA_SUCCESS. */
function openDriver(file = 'libcuda.so.1') {
  const { lib } = dlopen(file)
  const call = (name, ...args) => {
    const code = lib.getFunction(name, { arguments: args.map(typeOf), return: 'i32' })(...args)
    if (code) throw new Error(`${name} returned CUDA error ${code}`)
  }
  call('cuInit', 0)
  return call
}

/** An image may bring its own libcuda for forward compatibility. */
const libraryOf = (pid) => /\/\S*\/libcuda\.so\S*/.exec(readFileSync(`/proc/${pid}/maps`, 'utf8'))?.[0]

/** Waits for the call of an agent that has been restarted. An abstract socket is a lock that ends with its process. */
async function takeTurn() {
  const name = `\0submarine-gpu-state-${readlinkSync('/proc/self/ns/pid')}`
  while (
    await once(createServer().listen(name).unref(), 'listening').then(
      () => false,
      () => true,
    )
  )
    await delay(100)
}

async function move(step, pids) {
  await takeTurn()
  const call = openDriver(libraryOf(pids[0]))
  const stateOf = (pid) => {
    const state = Buffer.alloc(4)
    call('cuCheckpointProcessGetState', pid, state)
    return state.readInt32LE()
  }
  /** All processes take one step before any takes the next. Each call has a structure of 64 bytes. */
  const each = (from, name, first = 0) => {
    const args = Buffer.alloc(64)
    args.writeUInt32LE(first)
    for (const pid of pids) if (stateOf(pid) === from) call(`cuCheckpointProcess${name}`, pid, args)
  }
  if (step === 'save') {
    each(running, 'Lock', lockMs)
    each(locked, 'Checkpoint')
  } else {
    each(checkpointed, 'Restore')
    each(locked, 'Unlock')
  }
  const wrong = pids.find((pid) => stateOf(pid) !== (step === 'save' ? checkpointed : running))
  if (wrong) throw new Error(`process ${wrong} is in the CUDA state ${stateOf(wrong)}`)
}

async function test() {
  const call = openDriver()
  const result = (name, ...args) => {
    const out = Buffer.alloc(8)
    call(name, out, ...args)
    return out.readBigUInt64LE()
  }
  call('cuCtxSetCurrent', result('cuDevicePrimaryCtxRetain', Number(result('cuDeviceGet', 0))))
  const written = randomBytes(16 * 1024 ** 2)
  const bytes = BigInt(written.length)
  const address = result('cuMemAlloc_v2', bytes)
  call('cuMemcpyHtoD_v2', address, written, bytes)
  console.log('ok', process.pid)
  await once(process.stdin.resume(), 'end')
  const read = Buffer.alloc(written.length)
  call('cuMemcpyDtoH_v2', read, address, bytes)
  if (!read.equals(written)) throw new Error('the GPU memory had changed after the restore')
}

const [step, ...pids] = process.argv.slice(2)
try {
  await (step === 'test' ? test() : move(step, pids.map(Number)))
  console.log('ok', process.pid)
} catch (error) {
  console.log(error.message)
}
