import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { cpSync, existsSync, readFileSync } from 'node:fs'
import path from 'node:path'

const cache = path.join(import.meta.dirname, '../../node_modules/.cache/go')
/** Most of the time goes into optimizing large libraries, of which a test runs very little. */
const unoptimized = ['k8s.io', 'sigs.k8s.io', 'github.com'].map(
  (host) => `-gcflags=${host}/...=-N -l -dwarf=false`,
)

const flags = [...unoptimized, '-ldflags=-s -w']

function go(args: string[], env = {}): string {
  return execFileSync('go', args, {
    encoding: 'utf8',
    stdio: 'pipe',
    env: { ...process.env, CGO_ENABLED: '0', GOGC: '400', ...env },
    timeout: 60 * 60_000,
  })
}

/**
 * Builds a program of a Go module (`path@version`) with the `go` on the PATH, and caches it under node_modules.
 * `command` is its directory in the module. Returns the program's path. Throws if the build fails.
 */
export function goProgram(module: string, command: string): string {
  const directory = path.join(cache, module.replaceAll('/', '-'))
  const program = path.join(directory, path.basename(command))
  if (!existsSync(program))
    go(['install', ...flags, module.replace('@', `/${command}@`)], {
      GOBIN: directory,
    })
  return program
}

/** Like `goProgram`, for a directory with a go.mod and a main.go. */
export function goBuild(source: string): string {
  const texts = ['go.mod', 'main.go'].map((name) => readFileSync(path.join(source, name), 'utf8'))
  const directory = path.join(cache, hash('sha256', texts.join()).slice(0, 16))
  const program = path.join(directory, path.basename(source))
  if (existsSync(program)) return program
  // The build adds the indirect requirements to go.mod.
  cpSync(source, directory, { recursive: true })
  go(['build', '-C', directory, '-mod=mod', ...flags, '-o', program])
  return program
}

/** Downloads a Go module (`path@version`), and returns the directory with its files. */
export const goModule = (module: string): string =>
  (JSON.parse(go(['mod', 'download', '-json', module])) as { Dir: string }).Dir
