// The command of an experiment of the type sql.
import { createWriteStream, readFileSync } from 'node:fs'
import { glob, stat } from 'node:fs/promises'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import type { DuckDBConnection } from '@duckdb/node-api'
import { ProblemError } from '../../../contract/api/problem.ts'
import { type SqlJob, sqlResultFile } from '../../../contract/data/sql.ts'
import { isTableFile } from '../../../contract/kinds/dataset.ts'

/** Batches of rows. The first row has the column names. */
type Rows = AsyncIterable<readonly (readonly (string | null)[])[]>

/** Writes the result as CSV (RFC 4180), and its first rows to the log. Exits with 1 if the query fails. */
export async function runQuery(env: NodeJS.ProcessEnv): Promise<void> {
  const job = JSON.parse(env['SUBMARINE_SQL'] ?? '') as SqlJob
  const query = env['SUBMARINE_QUERY'] ?? ''
  let count = -1
  async function* lines(batches: Rows) {
    for await (const rows of batches) {
      const text = rows.map((row) => row.map(field).join(','))
      for (const line of text.slice(0, Math.max(0, 10 - count))) console.log(line.slice(0, 500))
      count += rows.length
      yield `${text.join('\n')}\n`
    }
  }
  try {
    const rows = job.database ? await fromPostgres(job.database, query, env) : fromDatasets(job, query)
    await pipeline(lines(rows), createWriteStream(path.join('/output', sqlResultFile)))
    console.log(`Saved ${count} ${count === 1 ? 'row' : 'rows'} to ${sqlResultFile}.`)
  } catch (error) {
    console.error(
      `Error: ${(error as Error).message}${error instanceof ProblemError ? ` ${error.hint}` : ''}`,
    )
    process.exit(1)
  }
}

/** NULL is an empty field, and an empty string is "". */
const field = (value: string | null): string =>
  value === null ? '' : /^$|[",\r\n]/.test(value) ? `"${value.replaceAll('"', '""')}"` : value

async function fromPostgres(id: string, query: string, env: NodeJS.ProcessEnv): Promise<Rows> {
  const { PGHOST = '', PGPORT, PGDATABASE = '', PGUSER: user, PGPASSWORD: password, PGSSLROOTCERT: ca } = env
  const url = `postgres://${PGHOST.includes(':') ? `[${PGHOST}]` : PGHOST}:${PGPORT}/${encodeURIComponent(PGDATABASE)}`
  const connection = { id, url, ca: ca && readFileSync(ca, 'utf8'), credentials: { user, password } }
  return (await import('./postgres.ts')).queryPostgres(connection, query)
}

async function* fromDatasets({ tables, cpu, memory }: SqlJob, query: string): Rows {
  const { openDuckDb, textOf } = await import('./duckdb.ts')
  const database = await openDuckDb({ threads: Math.ceil(cpu), memory: memory * 0.6, scratch: '/tmp/duckdb' })
  for (const table of tables)
    await addView(database, table).catch((error: Error) =>
      console.error(
        `Warning: ${table.name} is not a table, so query its files by their paths in ${table.target}. ${error.message}`,
      ),
    )
  const result = await database.stream(query)
  yield [result.columnNames()]
  for await (const rows of result.yieldRows())
    yield rows.map((row) => row.map((value) => (value === null ? null : textOf(value))))
}

/** A dataset's view covers its Parquet files, or else its CSV files, or else its JSON Lines files. */
async function addView(
  database: DuckDBConnection,
  { name, target, path: file = '' }: SqlJob['tables'][number],
) {
  const { literal, readerOf } = await import('./duckdb.ts')
  const files = (await stat(target)).isFile()
    ? new Map([[readerOf(file), ['']]])
    : Map.groupBy((await Array.fromAsync(glob('**/*', { cwd: target }))).filter(isTableFile).sort(), readerOf)
  const reader = ['read_parquet', 'read_csv', 'read_json'].find((one) => files.has(one))
  if (!reader) throw new Error('It has no Parquet, CSV or JSON Lines files.')
  const paths = files.get(reader)?.map((one) => literal(path.join(target, one)))
  await database.run(
    `CREATE VIEW "${name}" AS SELECT * FROM ${reader}([${paths?.join()}], union_by_name = true)`,
  )
}
