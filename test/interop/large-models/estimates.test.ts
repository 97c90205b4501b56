// llama-server reports what it would allocate before it loads a model, so no test reads any weights.
import { spawn } from 'node:child_process'
import { createReadStream, statSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { buffer } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { World } from '../../../agent/api/testing/world.ts'
import { equip, planFor } from '../../../agent/kinds/endpoint/testing/planner.ts'
import { inspectGguf } from '../../../agent/kinds/model/inspect/gguf.ts'
import type { ModelProfile } from '../../../agent/kinds/model/inspect/profile.ts'
import type { RoleSpec } from '../../../contract/index.ts'
import { outside } from '../../setup/needs.ts'
import { llamaPrefix, pythonBin } from '../serving/programs.ts'
import { type Shape, writeShape } from './shapes.ts'

const llama = llamaPrefix() ?? ''
const MiB = 1024 ** 2
const eightBits = '--cache-type-k q8_0 --cache-type-v q8_0'

/** Runs a replica's command until it has printed its weights and its KV cache, in MiB. */
async function reportOf({ command, env }: RoleSpec, model: string): Promise<number[]> {
  const values: Record<string, string> = { model, host: '127.0.0.1', port: '0' }
  const args = command
    .slice(1)
    .map((word) => word.replace(/\{(\w+)\}/g, (_, key: string) => values[key] ?? key))
  const server = spawn(path.join(llama, 'bin/llama-server'), [...args, '--fit', 'on', '--verbose'], {
    env: { ...env, LLAMA_ARG_THREADS: '1' },
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  let log = ''
  try {
    for await (const line of createInterface(server.stderr)) {
      const figures = /- Host .*= +(\d+) \+ +(\d+) \+/.exec(line)
      if (figures) return figures.slice(1).map(Number)
      log = `${log.slice(-2000)}\n${line}`
    }
  } finally {
    server.kill('SIGKILL')
  }
  throw new Error(`llama-server reported no sizes:${log}`)
}

describe(
  'memory estimates of GGUF models',
  { ...outside(!!llama && !!pythonBin(), 'conda-forge and PyPI'), timeout: 120_000 },
  () => {
    const profiles = new Map<Shape, ModelProfile>()
    let directory: string
    let world: World

    async function profileOf(shape: Shape): Promise<ModelProfile> {
      const known = profiles.get(shape)
      if (known) return known
      const shards = shape === 'qwen-30b-a3b' ? 3 : 1
      const paths = await writeShape(shape, path.join(directory, `${shape}.gguf`), { shards })
      const files = {
        sizes: new Map(paths.map((file) => [file, statSync(file).size])),
        read: (file: string, maxBytes: number) => buffer(createReadStream(file, { end: maxBytes - 1 })),
      }
      const profile = (await inspectGguf(files, paths[0] ?? '')) as ModelProfile
      profiles.set(shape, profile)
      return profile
    }

    beforeAll(async () => {
      directory = await mkdtemp(path.join(os.tmpdir(), 'shapes-'))
      world = await World.create(1)
      equip(world, [])
    })
    afterAll(async () => {
      await world.close()
      await rm(directory, { recursive: true })
    })

    const shapes: Shape[] = [
      'qwen-32b',
      'gemma-12b',
      'qwen-30b-a3b',
      'qwen-next-80b',
      'deepseek-lite',
      'lfm-1b',
    ]
    it.each<[Shape, string]>([
      ...shapes.flatMap((shape) => [4096, 32_768].map((tokens): [Shape, string] => [shape, `-c ${tokens}`])),
      ['qwen-32b', eightBits],
      ['gemma-12b', '-c 32768 --swa-full -ctk q4_0'],
      ['gemma-12b', '-np 2 -ub 2048'],
      ['qwen-next-80b', '-c 32768 -np 8 --kv-unified'],
    ])("has llama.cpp's weights and KV cache within 1 percent for %s with %s", async (shape, line) => {
      const profile = await profileOf(shape)
      const { role, host } = planFor(world, profile, { args: line.split(' ') })
      const [weights = 0, cache = 0] = await reportOf(role, profile.file ?? '')
      // The report rounds down.
      const errorOf = (bytes = 0, mib = 0) => Math.abs(Math.floor(bytes / MiB) / mib - 1)
      expect(errorOf(host?.weights, weights)).toBeLessThan(0.01)
      expect(errorOf(host?.kv_cache, cache)).toBeLessThan(0.01)
    })

    // Cards that are sold with 24 and 48 GB report these sizes, with and without error correction.
    it.each<[Shape, number[], string, number]>([
      ['llama-70b', [24_564, 24_564], '', 16_384],
      ['llama-70b', [23_028, 23_028], '', 8192],
      ['llama-70b', [46_068], '', 8192],
      ['qwen-32b', [24_564], '', 16_384],
      ['qwen-32b', [23_028], '', 8192],
      ['qwen-32b', [24_564], eightBits, 32_768],
      ['qwen-32b', [23_028], eightBits, 24_576],
      ['qwen-30b-a3b', [8192], '--cpu-moe', 32_768],
    ])('gives %s on GPUs of %j MiB, with "%s", at least %i tokens', async (shape, gpus, line, tokens) => {
      equip(world, gpus)
      const source = { resources: `gpu=${gpus.length}`, args: line.split(' ').filter(Boolean) }
      const { context, gpu } = planFor(world, await profileOf(shape), source)
      expect(context).toBeGreaterThanOrEqual(tokens)
      expect(gpu?.overhead).toBeGreaterThanOrEqual(1024 * MiB)
    })
  },
)
