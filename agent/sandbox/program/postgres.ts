import pg from 'pg'
import Cursor from 'pg-cursor'
import { ProblemError } from '../../../contract/api/problem.ts'
import { refuseLinkLocal } from '../../external-storage/network.ts'
import type { Connection } from '../../external-storage/remote.ts'

/** With a CA, TLS is required and verified. Without one, it is used if the server offers it, as in libpq. */
export async function connect({ id, url, ca, credentials }: Omit<Connection, 'type'>): Promise<pg.Client> {
  const { hostname, port, pathname } = new URL(url)
  await refuseLinkLocal(hostname)
  const open = async (ssl: pg.ClientConfig['ssl']) => {
    const client = new pg.Client({
      host: hostname.replace(/[[\]]/g, ''),
      port: Number(port || 5432),
      ssl,
      user: credentials.user,
      password: credentials.password ?? '',
      connectionTimeoutMillis: 15_000,
      database: decodeURIComponent(pathname.slice(1)),
    })
    // A query in progress fails with the same error.
    await client.on('error', () => undefined).connect()
    return client
  }
  try {
    return await open(ca ? { ca } : { rejectUnauthorized: false }).catch((error: Error) =>
      !ca && error.message.includes('does not support SSL') ? open(false) : Promise.reject(error),
    )
  } catch (error) {
    const { code, message } = error as Error & { code?: string }
    const isDenied = !!code?.startsWith('28') || /password|SASL/.test(message)
    throw new ProblemError('source_failed', `Failed to connect to the database ${id}: ${message}.`, {
      hint: isDenied
        ? `Run \`submarine storage login ${id}\`.`
        : `Check the URL with \`submarine storage get ${id}\`.`,
    })
  }
}

/** Runs one statement, and yields its column names and then its rows, in PostgreSQL's own text format. */
export async function* queryPostgres(connection: Omit<Connection, 'type'>, query: string) {
  const client = await connect(connection)
  const types = { getTypeParser: () => (text: string) => text }
  const cursor = client.query(new Cursor<(string | null)[]>(query, [], { rowMode: 'array', types }))
  for (let isFirst = true; ; isFirst = false) {
    const [rows, names] = await new Promise<[(string | null)[][], string[]]>((resolve, reject) =>
      cursor.read(5000, (error, rows, result) =>
        error ? reject(error) : resolve([rows, result?.fields.map(({ name }) => name) ?? []]),
      ),
    )
    if (isFirst) yield [names]
    if (!rows.length) return await client.end()
    yield rows
  }
}
