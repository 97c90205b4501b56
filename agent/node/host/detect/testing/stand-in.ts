import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'

const fixtures = path.join(import.meta.dirname, '../fixtures')
export const fixture = (name: string): Promise<string> => readFile(path.join(fixtures, name), 'utf8')

/**
 * Writes a stand-in for a vendor's tool, which prints each fixture only for its recorded command line. `more` maps
 * further arguments to shell code. Any other call fails. Calls are logged in `FILE.calls`.
 */
export async function standIn(
  file: string,
  names: string[],
  more: Record<string, string> = {},
): Promise<string> {
  const commands = JSON.parse(await fixture('commands.json')) as Record<string, string>
  const tool = path.basename(file)
  const cases = [
    ...names.map((name) => `'${commands[name]}') cat '${path.join(fixtures, name)}' ;;`),
    ...Object.entries(more).map(([words, code]) => `'${tool} ${words}') ${code} ;;`),
  ]
  const script = `#!/bin/sh\necho "$*" >>"$0.calls"\ncase "${tool} $*" in\n${cases.join('\n')}\n*) exit 2 ;;\nesac\n`
  await mkdir(path.dirname(file), { recursive: true })
  await writeFile(file, script, { mode: 0o755 })
  return file
}
