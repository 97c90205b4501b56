import { type LogQuery, readLogs } from '../connection/logs.ts'
import type { Connection } from '../connection/open.ts'
import { LogPrinter } from '../output/log-printer.ts'
import { type Format, printItem } from '../output/print.ts'
import type { Terminal } from '../terminal.ts'

/** Prints the log of one replica. Warns and returns false if it cannot be read, since other replicas may follow. */
export async function printReplicaLog(
  terminal: Terminal,
  { client }: Connection,
  id: string,
  { output = 'table', signal, ...query }: LogQuery & { output?: Format; signal?: AbortSignal },
  prefix: string,
): Promise<boolean> {
  const printer = new LogPrinter(terminal, () => terminal.paint('dim', prefix), query.follow)
  try {
    const replica = await client.call('experiments.get', { params: { experiment: id } })
    for await (const line of readLogs(client, replica, query, signal))
      if (output === 'table') printer.print(line)
      else printItem(terminal, output, line, () => '')
    return true
  } catch (error) {
    if (!signal?.aborted) terminal.err(`warning: Cannot read the log of ${id}. ${(error as Error).message}\n`)
    return false
  }
}
