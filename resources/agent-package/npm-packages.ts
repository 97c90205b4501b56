// Gets the npm packages of the agent's platform, which `npm ci` installs only on that platform.
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { extract } from 'tar'
import { npmCommand } from '../../cli/install.js'
import { cached } from './download-cache.ts'

export interface Locked {
  readonly version: string
  /** The package's SHA-512, as `sha512-BASE64`. */
  readonly integrity?: string
}

const root = path.join(import.meta.dirname, '../..')
const lock = JSON.parse(readFileSync(path.join(root, 'package-lock.json'), 'utf8')) as {
  packages: Record<string, Locked>
}

/** Returns the directory of a package in its locked version. npm downloads it unless it is installed. */
export async function lockedPackage(
  name: string,
  log: (line: string) => void,
  locked = lock.packages[`node_modules/${name}`],
): Promise<string> {
  if (!locked) throw new Error(`${name} is not in package-lock.json. Restore that file with git.`)
  const installed = path.join(root, 'node_modules', name)
  const manifest = await readFile(path.join(installed, 'package.json'), 'utf8').catch(() => '{}')
  if ((JSON.parse(manifest) as Partial<Locked>).version === locked.version) return installed
  const spec = `${name}@${locked.version}`
  return cached(spec.replace('/', '+'), async (work) => {
    log(`Downloading ${spec} …`)
    const { command, args, shell } = npmCommand(['pack', spec])
    await promisify(execFile)(command, args, { cwd: work, shell })
    const file = path.join(work, (await readdir(work))[0] ?? '')
    if (`sha512-${hash('sha512', await readFile(file), 'base64')}` !== locked.integrity)
      throw new Error(
        `${spec} does not match its checksum in package-lock.json. Check your registry with \`npm config get registry\`.`,
      )
    await extract({ file, cwd: work, strict: true, preserveOwner: false })
    return path.join(work, 'package')
  })
}
