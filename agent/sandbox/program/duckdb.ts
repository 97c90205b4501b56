import { type DuckDBConnection, DuckDBInstance, type DuckDBValue, quotedString } from '@duckdb/node-api'

/** Opens an in-memory database. `memory` is in bytes. Extensions are not downloaded, because nodes may be offline. */
export async function openDuckDb(limits: {
  threads: number
  memory: number
  scratch: string
}): Promise<DuckDBConnection> {
  const instance = await DuckDBInstance.create(':memory:', {
    threads: String(limits.threads),
    memory_limit: `${Math.floor(limits.memory / 1024 ** 2)}MiB`,
    temp_directory: limits.scratch,
    autoinstall_known_extensions: 'false',
  })
  return instance.connect()
}

/** Returns the table function that reads a file of this name. */
export const readerOf = (name: string): string =>
  /\.parquet$/i.test(name) ? 'read_parquet' : /json/i.test(name.slice(-10)) ? 'read_json' : 'read_csv'

export const literal = quotedString

export const textOf = (value: NonNullable<DuckDBValue>): string => value.toString()
