import { readFile, realpath, rename, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { makeDirectory } from '../connection/directory.ts'
import type { Terminal } from '../terminal.ts'

export const hostSuffix = '.submarine'
const begin = '# BEGIN submarine ssh --config'
const end = '# END submarine ssh --config'
const isWindows = process.platform === 'win32'

const quoted = (word: string) =>
  (isWindows ? `"${word}"` : `'${word.replaceAll("'", `'\\''`)}'`).replaceAll('%', '%%')

/** Returns ssh_config lines. The server is the ProxyCommand on this machine, so its host key would prove nothing. */
export function sshSettings(context: string | undefined): string[] {
  // The launcher sets this variable on a system that lacks a library for Node.js.
  const libraries = isWindows ? undefined : process.env['LD_LIBRARY_PATH']
  const proxy = [
    ...(libraries ? ['env', `LD_LIBRARY_PATH=${libraries}`] : []),
    process.execPath,
    process.argv[1] ?? '',
    'ssh',
    '--stdio',
    ...(context ? ['--context', context] : []),
  ]
  return [
    `ProxyCommand ${proxy.map(quoted).join(' ')} -- "%n"`,
    'StrictHostKeyChecking no',
    `UserKnownHostsFile ${isWindows ? 'NUL' : '/dev/null'}`,
    'LogLevel ERROR',
  ]
}

/** Adds or replaces our block in ~/.ssh/config, and returns the file's path. */
export async function writeSshConfig(
  { env }: Pick<Terminal, 'env'>,
  context: string | undefined,
): Promise<string> {
  const named = path.join(env.HOME ?? os.homedir(), '.ssh', 'config')
  await makeDirectory(path.dirname(named), 0o700)
  const file = await realpath(named).catch(() => undefined)
  const others = file
    ? (await readFile(file, 'utf8')).replace(new RegExp(`${begin}.*?${end}\\r?\\n?`, 's'), '')
    : ''
  // The first value of a setting wins, so the block comes first. `Host *` restores the scope of the lines after it.
  const block = [
    begin,
    `Host *${hostSuffix}`,
    ...sshSettings(context).map((line) => `  ${line}`),
    'Host *',
    end,
  ]
  await writeFile(`${file ?? named}.new`, `${block.join('\n')}\n${others}`, { mode: 0o600 })
  await rename(`${file ?? named}.new`, file ?? named)
  return named
}
