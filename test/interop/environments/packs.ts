import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, rename } from 'node:fs/promises'
import path from 'node:path'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { type PresetName, presets } from '../../../contract/kernels/presets.ts'
import { pythonImage } from '../serving/programs.ts'

const cache = path.join(import.meta.dirname, '../../../node_modules/.cache/packs')

/** Runs a CLI command on this machine, which can reach the package registries. */
export async function runConnected(args: string[], more: Record<string, string> = {}): Promise<void> {
  const PATH = `${process.env['PATH']}:${path.dirname(shippedFiles.uv)}`
  const env = { ...(process.env as Record<string, string>), PATH, ...more }
  const { code, stderr } = await runCli(args, { env })
  if (code !== 0) throw new Error(stderr)
}

export const pack = (args: string[], more: Record<string, string> = {}): Promise<void> =>
  runConnected(['environment', 'pack', ...args], more)

/** Returns the path of a pack for `pythonImage`, which is cached until `key` changes. */
export async function cachedPack(key: unknown, args: string[]): Promise<string> {
  const file = path.join(cache, `${hash('sha256', JSON.stringify(key)).slice(0, 16)}.tar`)
  await mkdir(cache, { recursive: true })
  if (existsSync(file)) return file
  await pack([...args, '--image', pythonImage, '--without-image', '--to', `${file}.new`])
  await rename(`${file}.new`, file)
  return file
}

export const presetPack = (name: PresetName): Promise<string> => cachedPack(presets[name], ['--preset', name])
