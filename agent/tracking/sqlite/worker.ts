// SQLite's calls block, so each connection has a thread of its own. It answers requests in order; null ends it.
import { parentPort, workerData } from 'node:worker_threads'
import { Connection } from './connection.ts'
import { failureOf, type Operation, perform } from './operations.ts'

const { file, readOnly } = workerData as { file: string; readOnly: boolean }
let db: Connection | undefined

parentPort?.on('message', (request: [Operation, unknown[]] | null) => {
  if (!request) {
    db?.close()
    return parentPort?.close()
  }
  try {
    db ??= new Connection(file, readOnly)
    parentPort?.postMessage({ result: perform(db, ...request) })
  } catch (error) {
    parentPort?.postMessage(failureOf(error))
  }
})
