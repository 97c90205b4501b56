import { execFileSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'

const program = () => execFileSync('sh', ['-c', 'command -v ssh'], { encoding: 'utf8' }).trim()

/** Returns a PATH on which the real `ssh` reads `directory/ssh_config`. OpenSSH ignores HOME. */
export async function pathWithSshConfig(directory: string): Promise<string> {
  const script = `#!/bin/sh\nexec ${program()} -F '${directory}/ssh_config' "$@"\n`
  await writeFile(path.join(directory, 'ssh'), script, { mode: 0o755 })
  return `${directory}:${process.env['PATH']}`
}
