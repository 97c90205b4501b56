import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, rename } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'

const cache = path.join(import.meta.dirname, '../../../node_modules/.cache/platforms')

/** Installs npm packages (`NAME@VERSION`) of another platform once, and returns their node_modules. Throws npm's error. */
export async function foreignPackages(...packages: string[]): Promise<string> {
  const directory = path.join(cache, hash('sha256', packages.join()).slice(0, 16))
  if (!existsSync(directory)) {
    const draft = `${directory}.part`
    await mkdir(draft, { recursive: true })
    const options = ['--force', '--ignore-scripts', '--no-bin-links', '--no-audit', '--no-fund']
    await promisify(execFile)('npm', ['install', '--prefix', draft, ...options, ...packages])
    await rename(draft, directory)
  }
  return path.join(directory, 'node_modules')
}
