import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Command } from 'commander'
import type { DoctorCheck } from '../../../contract/cluster/doctor.ts'
import manifest from '../../../package.json' with { type: 'json' }
import type { Connection } from '../../connection/open.ts'
import { resultLine, runChecks, summary } from '../../doctor/checks.ts'
import { Exit, exitCode } from '../../failure.ts'
import { print } from '../../output/print.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { orInterrupt } from '../experiments/follow.ts'

interface DoctorOptions extends CommonOptions {
  pytorch?: boolean
  image?: string
  data?: boolean
  report?: string
}

export function doctorVerb(program: Command, tool: Tool): void {
  verb(
    program,
    'doctor',
    'Check the cluster with test jobs (admins only)\n\nEach failure comes with its fix. Running work is not disturbed. The exit code is 1 if a check fails.',
  )
    .option(
      '--pytorch',
      'Also install PyTorch as a job would (several GB), and compute on and between the free GPUs',
    )
    .option('--image <image>', 'Test the PyTorch of this image, instead of installing it')
    .option('--data', 'Also read all stored data, repair bad copies, and list what has too few copies')
    .option(
      '--report <file>',
      'Save versions, status and agent logs for a bug report, without secrets or user data',
    )
    .addHelpText('after', '\nExample:\n  submarine doctor --pytorch --report report.json')
    .action((options: DoctorOptions) =>
      connected(tool, options, (connection) =>
        orInterrupt(
          (signal) => diagnose(tool.terminal, connection, options, signal),
          'Stopped the checks.\n',
        ),
      ),
    )
}

async function diagnose(
  terminal: Terminal,
  connection: Connection,
  { pytorch, image, data, report, output }: DoctorOptions,
  signal: AbortSignal,
): Promise<void> {
  const onResult = (result: DoctorCheck) =>
    void (output === 'table' && terminal.out(resultLine(terminal, result)))
  const items = await runChecks(terminal, connection, { pytorch, image, data, signal, onResult })
  print(terminal, output, { items }, () => summary(terminal, items))
  if (report !== undefined) {
    const content = JSON.stringify(await collectReport(connection, items, signal), null, 2)
    await writeFile(path.resolve(terminal.cwd, report), `${content}\n`, { mode: 0o600 })
    terminal.err(
      `Saved the report to ${report}. It has host names and addresses, so read it before you share it.\n`,
    )
  }
  if (items.some(({ status }) => status === 'failed')) throw new Exit(exitCode.failure, '')
}

/** Only an agent can remove user data from the messages. If none responds, the report has the results without them. */
async function collectReport({ client }: Connection, items: readonly DoctorCheck[], signal: AbortSignal) {
  const checks = items.map((one) => ({ ...one, text: undefined, fix_text: undefined }))
  const report = await client.call('doctor.report', { body: { checks }, signal }).catch((error: Error) => {
    signal.throwIfAborted()
    return { error: error.message, checks: items.map(({ node, check, status }) => ({ node, check, status })) }
  })
  const { platform, arch, version } = process
  return { client: { version: manifest.version, platform, arch, node_version: version }, ...report }
}
