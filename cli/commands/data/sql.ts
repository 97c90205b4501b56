import type { Command } from 'commander'
import { sqlResultFile } from '../../../contract/data/sql.ts'
import { UsageError } from '../../failure.ts'
import { textOf } from '../../spec/read.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { dataFieldsOf, type DataOptions, dataOptions } from '../experiments/data-options.ts'
import { bytesOption } from '../options.ts'
import { cpuOption, nameOption } from '../schema-options.ts'
import { follow } from '../experiments/run.ts'
import { queueOptions, schedulingOf, type SchedulingOptions } from '../experiments/scheduling-options.ts'
import { taskFieldsOf, type TaskOptions } from '../experiments/task-options.ts'

interface SqlOptions
  extends CommonOptions, DataOptions, SchedulingOptions, Pick<TaskOptions, 'cpu' | 'memory'> {
  name: string
  file?: string
  detach?: boolean
}

const examples = `
Examples:
  submarine dataset sql --dataset clicks "SELECT country, count(*) FROM clicks GROUP BY 1"
  submarine dataset sql --storage warehouse -f report.sql`

export function sqlVerb(parent: Command, tool: Tool): void {
  const command = verb(
    parent,
    'sql',
    `Run an SQL query on datasets or a database\n\nEach dataset is a table of the same name, in DuckDB. With a PostgreSQL storage, the query runs in that database. The result is saved as ${sqlResultFile}.`,
  )
    .argument('[query]', 'The query')
    .option('-f, --file <file>', 'Read the query from a file (- for stdin)')
    .option('--name <name>', 'Experiment name', nameOption, 'query')
    .option('--cpu <cpus>', 'Number of CPUs (default: 1)', cpuOption)
    .option('--memory <size>', 'Memory, such as 8Gi (default: 1Gi)', bytesOption)
    .option('-d, --detach', 'Print the experiment ID and exit without streaming logs')
  queueOptions(dataOptions(command))
    .addHelpText('after', examples)
    .action(async (text: string | undefined, options: SqlOptions) => {
      const { terminal } = tool
      if ((text === undefined) === (options.file === undefined))
        throw new UsageError('Specify either a query or --file.')
      const query = text ?? (await textOf(terminal, options.file ?? '-'))
      const fields = {
        ...dataFieldsOf(options),
        ...taskFieldsOf(terminal, options),
        ...schedulingOf(options),
      }
      await connected(tool, { ...options, wait: !options.detach }, async (connection) => {
        const body = { name: options.name, type: 'sql', query, ...fields } as const
        const experiment = await connection.client.call('experiments.create', { body })
        await follow(terminal, connection, experiment, options)
      })
    })
}
