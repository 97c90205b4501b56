// Receives a table's file, and then answers each PageRequest with a TablePage, or with null if the file is no table.
import { type PageRequest, parseTable, sortRows, type TableData, type TablePage } from './table-data.ts'

let table: Promise<TableData>
let sorted: { order: string; rows: TableData['rows'] } | undefined

async function pageOf({ sort, offset, size }: PageRequest): Promise<TablePage> {
  const { rows, ...rest } = await table
  const order = JSON.stringify([sort])
  if (sorted?.order !== order) sorted = { order, rows: sortRows(rows, sort) }
  return { ...rest, rows: sorted.rows.slice(offset, offset + size), sort, offset, total: rows.length }
}

addEventListener('message', ({ data }: MessageEvent<Blob | PageRequest>) => {
  if (data instanceof Blob) table = data.text().then(parseTable)
  else
    void pageOf(data)
      .catch(() => null)
      .then((page) => postMessage(page))
})
