// The libraries of the preset `transformers` on this machine. They give the expected answers, and train the models.
import { execFile, spawnSync } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { packagesOf } from '../../../contract/kernels/kernel.ts'
import { presets } from '../../../contract/kernels/presets.ts'
import { condaEnvironment } from '../../setup/conda.ts'

export const project = path.join(import.meta.dirname, 'project')
/** One thread, as in the replicas, because the order of a sum changes its last digits. */
export const pythonEnv = {
  ...process.env,
  HF_HOME: path.join(import.meta.dirname, '../../../node_modules/.cache/huggingface'),
  OMP_NUM_THREADS: '1',
}

/** Returns the path of a Python with the preset's packages, or undefined if they or the hub cannot be reached. */
export async function presetPython(): Promise<string | undefined> {
  const hub = process.env['HF_ENDPOINT'] ?? 'https://huggingface.co'
  const reply = await fetch(`${hub}/api/models/openai/whisper-tiny/revision/main`).catch(() => undefined)
  const { conda, pip } = packagesOf(presets.transformers.kernel)
  const prefix = reply?.ok && condaEnvironment(...conda)
  if (!prefix) return undefined
  const python = path.join(prefix, 'bin/python')
  const install = ['pip', 'install', '--quiet', '--python', python, ...pip]
  return spawnSync(shippedFiles.uv, install, { stdio: 'inherit' }).status === 0 ? python : undefined
}

/** Runs a script of project/ in `cwd`, and returns the JSON in the last line that it prints. */
export async function runScript<T>(python: string, cwd: string, script: string): Promise<T> {
  const options = { cwd, env: pythonEnv, maxBuffer: 64 * 1024 ** 2 }
  const { stdout } = await promisify(execFile)(python, [path.join(project, script)], options)
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as T
}

/** Returns a matcher for a value whose numbers may differ after the fourth decimal place. */
export function near(value: unknown): unknown {
  if (typeof value === 'number') return expect.closeTo(value, 4)
  if (Array.isArray(value)) return value.map(near)
  if (typeof value !== 'object' || !value) return value
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, near(one)]))
}
