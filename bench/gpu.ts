// Reports the benchmarks of test/gpu/. Without a GPU, only those of compilation and chat run.
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Samples } from '../test/gpu/benchmarks.ts'
import { runKit, stageKit } from '../test/gpu/kit.ts'
import { median } from './load/meter.ts'
import { type Goals, type Row, row } from './report.ts'

export const gpuGoals: Goals = {
  'training throughput': { leastRatio: 0.99 },
  'slowest step while polled': { most: 10 },
  'second compiled start': { leastRatio: 3 },
  'one client on a GPU': { leastRatio: 8 },
  'one client on CPUs': { leastRatio: 3 },
  'beside transformers serve': { leastRatio: 0.9 },
}

/** Writes gpu-report.md and gpu-bench.json to the current directory. `from` names such a JSON file from another server. */
export async function compareGpu(from?: string): Promise<Row[]> {
  if (!from) {
    await using directory = await mkdtempDisposable(path.join(tmpdir(), 'submarine-gpu-kit-'))
    await stageKit(directory.path)
    if (runKit(directory.path, ['bench'])) throw new Error('A benchmark has failed. See gpu-report.md.')
  }
  const { training, polling, compile, batching, cpuBatching, chat } = JSON.parse(
    await readFile(from ?? 'gpu-bench.json', 'utf8'),
  ) as Samples
  const delays = polling?.ours.map((slowest) => slowest - median(polling.peer))
  const chatRow = (name: string, rates: Samples[string] | undefined) =>
    rates && row(`chat with 16 clients, beside ${name}`, 'tokens/s', rates.ours, rates.peer)
  return [
    training && row('training throughput (ResNet-50)', 'images/s', training.ours, training.peer),
    delays && row('slowest step while polled, beyond an unpolled run', 'ms', delays, []),
    compile && row('second compiled start', 's', compile.ours, compile.peer, true),
    chatRow('one client on a GPU', batching),
    chatRow('one client on CPUs', cpuBatching),
    chatRow('transformers serve', chat),
  ].filter((one) => one !== undefined)
}
