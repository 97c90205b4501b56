// Measures how long the CLI takes from start to exit, installed from a real agent as users install it.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { buildCli } from '../resources/cli-installer/build.ts'
import { Lab, password } from '../test/cluster/lab.ts'
import { installCommands } from '../test/packaging/laptop.ts'
import { alternate, type Goals, type Row, row } from './report.ts'

export const cliGoals: Goals = { version: { leastRatio: 0.5 }, ps: { leastRatio: 0.2 } }

/** Compares `submarine --version` and `submarine ps`, over TLS, with `node -e 0` on the same Node.js. */
export async function compareCli({ quick }: { quick: boolean }): Promise<Row[]> {
  await buildCli()
  const lab = await Lab.start({ agents: 1 })
  try {
    // Nothing else is inherited: NODE_EXTRA_CA_CERTS, for one, slows down both sides and flatters the ratio.
    const env = { PATH: process.env['PATH'], HOME: path.join(lab.folder, 'home') }
    const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, { env })
    const submarine = path.join(env.HOME, '.local/bin/submarine')
    const { unix } = await installCommands(`https://127.0.0.1:${lab.agents[0]?.tls}`)
    await run(
      'sh',
      '-c',
      `${unix} && echo "$1" | "$0" login --user admin --password-stdin`,
      submarine,
      password,
    )
    await run(submarine, 'run', '--detach', '--no-upload', '--', 'sleep', '120')
    const timed =
      (program: string, ...args: string[]) =>
      async () => {
        const start = performance.now()
        await run(program, ...args)
        return performance.now() - start
      }
    const [node = [], version = [], ps = []] = await alternate(quick ? 10 : 50, [
      timed(path.join(env.HOME, '.local/share/submarine/node'), '-e', '0'),
      timed(submarine, '--version'),
      timed(submarine, 'ps'),
    ])
    return [row('version', 'ms', version, node, true), row('ps', 'ms', ps, node, true)]
  } finally {
    await lab.stop()
  }
}
