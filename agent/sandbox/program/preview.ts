import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import { constants, createGunzip } from 'node:zlib'
import { limits } from '../../../contract/api/limits.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { copyForPreview } from '../preview-copy.ts'
import { contentName, type InputOf, type OutputOf, workPath } from '../protocol.ts'
import { literal, openDuckDb, readerOf, textOf } from './duckdb.ts'
import { findFile } from './files.ts'

const headBytes = 4 * 1024 ** 2

/** Returns the first rows of a table file. Throws ProblemError. */
export async function preview({ source, path: name }: InputOf<'preview'>): Promise<OutputOf<'preview'>> {
  let file = path.join(workPath, contentName)
  if (source) {
    const { reader, key, bytes } = await findFile(source, name)
    await copyForPreview({ path: name, bytes }, async (range) => (await reader.read(key, range)).body, file)
  }
  try {
    if (!/\.parquet$/i.test(name)) await writeFile((file = '/tmp/head'), await firstLines(name))
    const database = await openDuckDb({ threads: 1, memory: 512 * 1024 ** 2, scratch: '/tmp' })
    const result = await database.runAndReadAll(
      `SELECT * FROM ${readerOf(name)}(${literal(file)}) LIMIT ${limits.previewRows + 1}`,
    )
    const names = result.columnNames()
    const types = result.columnTypes()
    const rows = result.getRows()
    const cut = (text: string) => text.slice(0, 200).toWellFormed()
    return {
      columns: names
        .slice(0, limits.previewColumns)
        .map((one, at) => ({ name: cut(one), type: cut(String(types[at])) })),
      rows: rows
        .slice(0, limits.previewRows)
        .map((row) =>
          row.slice(0, limits.previewColumns).map((value) => (value === null ? null : cut(textOf(value)))),
        ),
      truncated: rows.length > limits.previewRows || names.length > limits.previewColumns,
    }
  } catch (error) {
    if ((error as Error).message.includes('Invalid unicode'))
      throw new ProblemError('source_failed', `Failed to read ${name} as a table: the file is not UTF-8.`, {
        hint: 'To preview or query the file, convert it with `iconv -f ENCODING -t UTF-8`. Tasks can read it as it is.',
      })
    const [cause] = (error as Error).message.replaceAll(file, name).split('\n')
    throw new ProblemError('source_failed', `Failed to read ${name} as a table: ${cause}`, {
      hint: 'Check that the name matches the format. A Parquet file with very large row groups can be read only with `submarine dataset sql`.',
    })
  }
}

/** The copy may end in the middle of a line or of a gzip stream. */
async function firstLines(name: string): Promise<Buffer> {
  const stored = Readable.from([await readFile(path.join(workPath, contentName))])
  let head = Buffer.alloc(0)
  for await (const chunk of /\.gz$/i.test(name)
    ? stored.pipe(createGunzip({ finishFlush: constants.Z_SYNC_FLUSH, chunkSize: headBytes }))
    : stored)
    if ((head = Buffer.concat([head, chunk as Buffer])).length >= headBytes)
      return head.subarray(0, head.lastIndexOf('\n') + 1)
  return head
}
