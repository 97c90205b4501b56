import { failedWith } from '../../contract/api/problem.ts'
import type { DoctorCheck } from '../../contract/cluster/doctor.ts'
import { failed } from '../../contract/cluster/doctor-results.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { message } from '../../contract/messages/cluster.ts'
import { loadConfig } from '../connection/config.ts'
import { connect, type Connection } from '../connection/open.ts'
import { plain } from '../output/table.ts'
import { confirm } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { checkThisComputer } from '../../client/this-computer.ts'

interface CheckOptions {
  readonly pytorch?: boolean | undefined
  readonly image?: string | undefined
  readonly data?: boolean | undefined
  readonly signal?: AbortSignal
  readonly onResult?: (result: DoctorCheck) => void
}

/** Runs all checks. A cluster that does not respond is a failed check. Throws ProblemError if the request is refused. */
export async function runChecks(
  terminal: Terminal,
  { client, transport }: Connection,
  { signal, onResult, ...body }: CheckOptions,
): Promise<DoctorCheck[]> {
  const results: DoctorCheck[] = []
  const add = (result: DoctorCheck) => {
    results.push(result)
    onResult?.(result)
  }
  let cause: string | undefined = 'the connection was closed'
  try {
    // A read finds a responding agent sooner than a write, which waits for a minute.
    await transport.findAgent(signal)
    for await (const { data } of client.events('doctor.run', {
      body,
      ...(signal && { signal }),
    }))
      if (data.type === 'check') add(data.result)
      else if (data.type === 'ports') (await checkThisComputer(transport, data)).forEach(add)
      else if (data.type === 'progress') terminal.live?.([`${data.message} …`])
      else cause = undefined
  } catch (error) {
    const refusals = ['unauthenticated', 'forbidden', 'invalid_request', 'conflict', 'not_found'] as const
    if (signal?.aborted || refusals.some((code) => failedWith(error, code))) throw error
    cause = (error as Error).message
  } finally {
    terminal.live?.([])
  }
  const fix = message('doctor.fix.agent', { address: transport.answering ?? '' })
  if (cause) add({ node: null, check: 'cluster', ...failed(message('doctor.incomplete', { cause }), fix) })
  return results
}

const looks = {
  passed: ['green', 'PASS'],
  warning: ['yellow', 'WARN'],
  failed: ['red', 'FAIL'],
  skipped: ['dim', 'SKIP'],
} as const

export function resultLine({ paint }: Terminal, { node, check, status, message: text }: DoctorCheck): string {
  const [style, word] = looks[status]
  return `${paint(style, word)}  ${plain(node ?? '-').padEnd(10)}  ${check.padEnd(11)}  ${plain(text)}\n`
}

/** Repeats the warnings and failures with their fixes, because they are easy to miss among many lines, and counts the results. */
export function summary(terminal: Terminal, results: readonly DoctorCheck[]): string {
  const having = (status: string) => results.filter((one) => one.status === status)
  const failures = [...having('warning'), ...having('failed')].map(
    (one) => `${resultLine(terminal, one)}      Fix: ${plain(one.fix ?? '')}\n`,
  )
  const counts = ['passed', 'failed', 'skipped'].map((status) => `${having(status).length} ${status}`)
  if (having('warning').length) counts.push(counted(having('warning').length, 'warning'))
  return `\n${failures.join('')}${failures.length ? '\n' : ''}Checks: ${counts.join(', ')}.\n`
}

/** Checks a new cluster, prints only the summary, and returns the results. Never throws. */
export async function checkNewCluster(
  terminal: Terminal,
  cluster: string,
  options: CheckOptions = {},
): Promise<DoctorCheck[]> {
  const target = (await loadConfig(terminal)).contexts.find((one) => one.cluster.id === cluster && one.token)
  if (!target) return []
  terminal.err('\nChecking the cluster with `submarine doctor` …\n')
  const connection = connect(terminal, target)
  try {
    const results = await runChecks(terminal, connection, options)
    terminal.err(summary(terminal, results))
    return results
  } catch (error) {
    terminal.err(`The checks did not run: ${plain((error as Error).message)}\n`)
    return []
  } finally {
    connection.transport.close()
  }
}

/** Offers to test PyTorch if `results` show a working GPU. Returns whether the user wants that now. */
export async function offerPytorch(
  terminal: Terminal,
  results: readonly DoctorCheck[],
  yes = false,
): Promise<boolean> {
  if (!results.some(({ check, status }) => check === 'gpu' && status === 'passed')) return false
  terminal.err(
    '\nTo test the GPUs with PyTorch, run `submarine doctor --pytorch`. It downloads several GB.\n',
  )
  // --yes turns questions off, and is no consent to such a download.
  return terminal.interactive && !yes && confirm(terminal, 'Run it now?')
}
